package sharefetch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/config"
	"gregor/log"
)

// maxLoads limits the share partitions that are being loaded. Any group id can start a load, which outlives its session
// while the share coordinator is slow.
const maxLoads = 10_000

// load makes the machine from the stored state, or unloads the share partition with the reason why it cannot.
func (s *sharePartition) load() {
	s.mu.Lock()
	leaderEpoch := s.leaderEpoch
	s.mu.Unlock()
	state, err := s.readState(leaderEpoch)
	if err == nil && state.StartOffset < 0 {
		state.LeaderEpoch = leaderEpoch
		state, err = s.chooseStart(state)
	}
	batches := s.archiveSkipped(state.Batches)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.checkLeadership(); s.unloaded != nil {
		return
	}
	if err != nil {
		s.warn("a share partition cannot be loaded", err)
		s.unload(err)
		return
	}
	// An administrator has asked for this, or the log has lost its tail, as in an unclean election.
	if end := s.partition.Log.EndOffset(); state.StartOffset > end {
		s.warn("a share group will skip the next records of a partition", fmt.Errorf(
			"its start offset %d is beyond the end of the log at %d; reset the group's offsets if that is not intended",
			state.StartOffset, end))
	}
	s.stateEpoch, s.stored = state.StateEpoch, knownState{maxStart: state.StartOffset}
	s.stored.confirm(state)
	s.lastUsed = s.handler.clock()
	s.timer = time.AfterFunc(idleTimeout, s.tick)
	s.deadLetters = s.handler.config.DeadLetters.NewQueue(s.key, s.deadLettered)
	var effects sharepartition.Effects
	s.machine, effects = sharepartition.Load(s.readSettings(), state.StartOffset, batches)
	s.apply(effects)
	s.followLogStart()
	if s.compacted() {
		s.handler.config.Losses.WarnOfCompaction(s.key.Group, s.partition)
	}
	s.settle()
}

// result is the outcome of a call of the share coordinator.
type result struct {
	state   sharestate.State
	failure *kerr.Error
}

func (s *sharePartition) readState(leaderEpoch int32) (sharestate.State, error) {
	done := make(chan result, 1)
	s.handler.config.State.Read(s.key, leaderEpoch, func(state sharestate.State, failure *kerr.Error) {
		done <- result{state, failure}
	})
	return s.await(done)
}

// chooseStart gives a state its first start offset, and stores it. Otherwise "latest" would move with each load until
// the first acknowledgement, and skip the records in between.
func (s *sharePartition) chooseStart(state sharestate.State) (sharestate.State, error) {
	var err error
	if state.StartOffset, err = s.resetOffset(s.offsetReset()); err != nil {
		return state, err
	}
	state.DeliveryCompleteCount, state.Batches = 0, nil
	done := make(chan result, 1)
	s.handler.config.State.Write(s.key, state, func(failure *kerr.Error) { done <- result{state, failure} })
	stored, err := s.await(done)
	if err == nil {
		s.countBeforeStart(stored.StartOffset)
	}
	return stored, err
}

// offsetReset returns the group's share.auto.offset.reset. If a mirror has brought a queue's jobs without its group,
// the default would skip all of them.
func (s *sharePartition) offsetReset() config.OffsetReset {
	groups, topic := s.handler.config.Groups, s.partition.Topic.Config()
	copied := topic.MirrorOrigins != "" || topic.MirrorForks != ""
	if copied && s.isQueue() && !groups.HasOffsetReset(s.key.Group) {
		return config.OffsetReset{Strategy: config.ResetEarliest}
	}
	return groups.Share(s.key.Group).Reset
}

// isQueue tells from the topics alone whether the group works a queue. One that an older gregor has made names no group,
// and is known only by its dead-letter topic.
func (s *sharePartition) isQueue() bool {
	if named := s.partition.Topic.Config().RetentionGroups; len(named) > 0 {
		return slices.Contains(named, s.key.Group)
	}
	return s.handler.config.Catalog.ByName("dlq."+s.partition.Topic.Name) != nil
}

// await returns the result of a call, with an error that share consumers retry. The Java client throws on the codes of
// the share coordinator.
func (s *sharePartition) await(done <-chan result) (sharestate.State, error) {
	var r result
	select {
	case r = <-done:
	case <-s.ctx.Done():
		return r.state, s.ctx.Err()
	}
	switch r.failure {
	case nil:
		return r.state, nil
	case kerr.InvalidRequest:
		return r.state, kafkaerr.New(kerr.UnknownServerError,
			"The share group has no state for this partition. Join the group and wait for the assignment.")
	}
	return r.state, kafkaerr.New(kerr.NotLeaderForPartition,
		"The share coordinator has not provided the state of the share partition (%s). Fetch again.", r.failure.Message)
}

// resetOffset returns where share.auto.offset.reset lets the group start.
func (s *sharePartition) resetOffset(reset config.OffsetReset) (int64, error) {
	l := wholelog.Waiting(s.ctx, s.partition)
	if reset.Strategy == config.ResetEarliest {
		return min(l.StartOffset(), l.FirstMissing(0)), nil
	}
	if err := s.awaitHighWatermark(); err != nil {
		return 0, err
	}
	end := l.HighWatermark()
	if reset.Strategy == config.ResetByDuration {
		since := s.handler.config.Now().Add(-reset.Duration).UnixMilli()
		if at, found, err := l.SearchTimestamp(max(since, 0), log.ToHighWatermark); found || err != nil {
			return at.Offset, err
		}
	}
	return end, nil
}

// awaitHighWatermark waits until the high watermark covers what producers were told is written: records that are not
// synced yet, and those of the previous leader.
func (s *sharePartition) awaitHighWatermark() error {
	acknowledged, _ := s.partition.AcknowledgedEnd()
	end, l := max(acknowledged, s.partition.EpochStart()), s.partition.Log
	ctx, cancel := context.WithTimeout(s.ctx, syncbarrier.MaxWait)
	defer cancel()
	woken := make(log.Signal, 1)
	defer l.Unwatch(woken)
	for !l.Watch(woken, end, log.ToHighWatermark) {
		select {
		case <-woken:
		case <-ctx.Done():
			return kafkaerr.New(kerr.OffsetNotAvailable,
				"The group has no start offset yet, and the high watermark is below offset %d. Fetch again.", end)
		}
	}
	return l.Err()
}
