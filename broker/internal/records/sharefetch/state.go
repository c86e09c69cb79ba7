package sharefetch

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharepartition"
)

// knownState is what a share partition knows about its stored state. A group that was deleted and created again can
// have the same state epoch, so that alone does not show whether the state was replaced.
type knownState struct {
	minStart   int64 // the highest start offset that is known to be stored
	maxStart   int64 // the highest that was sent
	batchesEnd int64 // the end of the batches that are known to be stored
}

// confirm takes note of a state that was read, or a change that was stored. Their batches are ascending.
func (k *knownState) confirm(s sharestate.State) {
	k.minStart = max(k.minStart, s.StartOffset)
	if n := len(s.Batches); n > 0 {
		k.batchesEnd = max(k.batchesEnd, s.Batches[n-1].Last+1)
	}
}

// explains reports whether the writes of the share partition can have led to s.
func (k *knownState) explains(s sharestate.State) bool {
	return k.minStart <= s.StartOffset && s.StartOffset <= k.maxStart &&
		(len(s.Batches) > 0 || k.batchesEnd <= s.StartOffset)
}

// write passes a write of the machine to the share coordinator, and its outcome back.
func (s *sharePartition) write(w *sharepartition.Write) {
	state := sharestate.State{
		StateEpoch:            s.stateEpoch,
		LeaderEpoch:           s.leaderEpoch,
		StartOffset:           w.StartOffset,
		DeliveryCompleteCount: w.DeliveryCompleteCount,
		Batches:               w.Batches,
	}
	s.stored.maxStart = max(s.stored.maxStart, w.StartOffset)
	s.handler.config.State.Write(s.key, state, func(failure *kerr.Error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		var err error
		switch {
		case failure == nil:
			s.stored.confirm(state)
		case superseded(failure):
			err = supersededError(failure)
			s.unload(err)
		default:
			err = kafkaerr.New(kerr.CoordinatorNotAvailable,
				"The share coordinator has not stored the acknowledgement (%s). Send it again.", failure.Message)
			s.warn("the state of a share partition cannot be stored", failure)
		}
		s.apply(s.machine.Written(s.handler.clock(), w.Seq, err))
		s.settle()
	})
}

// verify unloads the share partition if its stored state was altered or deleted. A write would be fenced then, but a
// share partition that has delivered everything does not write. Only a session that has outlived its member keeps a
// share partition loaded while its group is empty, and its locks have usually expired by then. So fetches wait for the
// result only if the share partition is idle, and a member that joins does not hold up those at work.
func (s *sharePartition) verify() {
	if s.verifying {
		return
	}
	s.verifying, s.paused = true, s.machine.Idle()
	s.handler.config.State.Read(s.key, s.leaderEpoch, func(stored sharestate.State, failure *kerr.Error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.verifying, s.paused = false, false
		// The client completes calls in order, so no later write has been confirmed yet.
		if failure == nil && (stored.StateEpoch != s.stateEpoch || !s.stored.explains(stored)) {
			s.unload(errReload)
		} else if superseded(failure) {
			s.unload(supersededError(failure))
		}
		s.settle()
	})
}

// superseded reports whether the share coordinator has refused a call because the partition has a newer leader, or its
// state was altered or deleted.
func superseded(failure *kerr.Error) bool {
	switch failure {
	case kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.InvalidRequest, kerr.UnknownTopicOrPartition:
		return true
	}
	return false
}

// supersededError makes clients look the leader up and fetch again.
func supersededError(failure *kerr.Error) error {
	return kafkaerr.New(kerr.NotLeaderForPartition,
		"The state of the share partition has been changed elsewhere (%s). Fetch again.", failure.Message)
}

func (s *sharePartition) warn(message string, err error) {
	if s.handler.warnings.Allow() {
		s.handler.config.Logger.Warn(message,
			"group", s.key.Group, "topic", s.partition.Topic.Name, "partition", s.key.Partition, "error", err)
	}
}
