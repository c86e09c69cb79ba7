package lostend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/invariants"
	"gregor/log/logdir"
)

const (
	// groupPatience is how long a log that is probably whole waits for coordinators that could show the contrary.
	groupPatience = 5 * time.Second
	askAgainAfter = 50 * time.Millisecond
	// storePatience is how long repeated trims wait for tiered storage to show skipped offsets.
	storePatience = 2 * time.Second
	// maxLostOffsets tells a position among lost records from one that a client has made up, such as the largest
	// number.
	maxLostOffsets = 1 << 40
)

// Delayed is a replica whose leadership waits.
type Delayed = replica.Delayed

// waiter is a Delayed and what has been decided for it. Only the goroutine of runLeaders changes it.
type waiter struct {
	Delayed
	since time.Time
	// alone says that no other replica can be elected, so that the whole log counts as committed.
	alone bool
	// loss is set once the log is taken for short. It is kept, so that a retry does not widen the gap.
	loss   *Report
	stored limits
}

// mustWait is called with the lock of the partition held.
func (k *Keeper) mustWait(p *replica.Partition, unclean bool) bool {
	return (unclean && k.config.InCluster) || k.doubts.of(p.ID()) != noDoubt
}

// delayed is called with the lock of the partition held.
func (k *Keeper) delayed(d Delayed) {
	if d.Unclean && k.refill != nil {
		k.refill(d, func() { k.enqueue(d) })
		return
	}
	k.enqueue(d)
}

func (k *Keeper) enqueue(d Delayed) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.waiting) == 0 {
		k.idle = make(chan struct{})
	}
	k.waiting = append(k.waiting, &waiter{Delayed: d})
	k.wake.Wake()
}

// pending forgets the waiters whose delay has ended, and returns the others.
func (k *Keeper) pending() []*waiter {
	k.mu.Lock()
	all := slices.Clone(k.waiting)
	k.mu.Unlock()
	ended := map[*waiter]bool{}
	for _, w := range all {
		ended[w] = !w.Waits()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.waiting = slices.DeleteFunc(k.waiting, func(w *waiter) bool { return ended[w] })
	if len(all) > 0 && len(k.waiting) == 0 {
		close(k.idle)
	}
	return slices.Clone(k.waiting)
}

func (k *Keeper) runLeaders(ctx context.Context, positions Positions) {
	job := k.config.Jobs.Job(jobs.Spec{
		Symptom: "partitions take no requests until their logs have skipped the offsets of lost records",
		Fix:     "check the free space of log.dirs, and the quorum or ZooKeeper",
		Quiet:   groupPatience,
		Grace:   jobs.LocalGrace,
	})
	again := time.AfterFunc(askAgainAfter, k.wake.Wake)
	defer again.Stop()
	job.Run(ctx, jobs.Schedule{Wake: k.wake}, func(ctx context.Context) error {
		if err := k.release(ctx, k.pending(), positions); err != nil {
			return err
		}
		if len(k.pending()) > 0 {
			again.Reset(askAgainAfter)
		}
		return nil
	})
}

// release lets those of the waiters lead for which it can decide. One that fails does not hold up the others.
func (k *Keeper) release(ctx context.Context, waiting []*waiter, positions Positions) error {
	if slices.ContainsFunc(waiting, func(w *waiter) bool { return w.Unclean }) {
		if err := metatree.Sync(ctx, k.config.Tree); err != nil {
			return err
		}
	}
	groups := askGroups(ctx, waiting, positions)
	decided := make([]bool, len(waiting))
	errs := make([]error, len(waiting))
	_ = controller.InParallel(len(waiting), func(i int) error {
		decided[i], errs[i] = k.decide(ctx, waiting[i], groups)
		return nil
	})
	var ready []*waiter
	for i, w := range waiting {
		if decided[i] && errs[i] == nil {
			ready = append(ready, w)
		}
	}
	if err := k.record(ctx, ready); err != nil {
		return err
	}
	if len(ready) > 0 {
		defer k.doubts.wake.Wake() // one write of the file for all of them
	}
	lookups, cancel := context.WithTimeout(ctx, storePatience) // one wait for all of them
	defer cancel()
	begun := make([]error, len(ready))
	_ = controller.InParallel(len(ready), func(i int) error {
		begun[i] = k.begin(ctx, lookups, ready[i])
		return nil
	})
	k.warn(ready, begun)
	return cmp.Or(slices.Concat(errs, begun)...)
}

// groupEnds are the highest positions of the groups, which prove that the logs have come so far.
type groupEnds struct {
	byPartition map[logdir.TopicPartition]int64
	complete    bool
}

func askGroups(ctx context.Context, waiting []*waiter, positions Positions) groupEnds {
	topics := map[string]bool{}
	ends := map[logdir.TopicPartition]int64{}
	for _, w := range waiting {
		if w.loss == nil && skipsOffsets(w.Topic) {
			topics[w.Topic.Name] = true
			ends[w.ID()] = w.Log.EndOffset()
		}
	}
	groups := groupEnds{byPartition: map[logdir.TopicPartition]int64{}, complete: true}
	if len(topics) == 0 {
		return groups
	}
	var found []Position
	found, groups.complete = positions(ctx, slices.Sorted(maps.Keys(topics)))
	for _, at := range found {
		if at.Offset-ends[at.TopicPartition] < maxLostOffsets {
			groups.byPartition[at.TopicPartition] = max(groups.byPartition[at.TopicPartition], at.Offset)
		}
	}
	return groups
}

// decide sets w.loss if the log may be short. It reports false if the groups have to be asked again.
func (k *Keeper) decide(ctx context.Context, w *waiter, groups groupEnds) (_ bool, err error) {
	if w.since.IsZero() {
		w.since = time.Now()
		k.progress.Wake()
	}
	if w.loss != nil {
		return true, nil
	}
	if isCopy(w.Topic) {
		return true, nil
	}
	end, reached := w.Log.EndOffset(), groups.byPartition[w.ID()]
	loss := Report{
		Topic: w.Topic.Name, TopicID: controller.FormatID(w.Topic.ID), Partition: w.Index,
		LeaderEpoch: w.Epoch, Offset: end,
	}
	if w.Unclean {
		if err := k.examineElection(ctx, w, &loss); err != nil {
			return false, fmt.Errorf("partition %s: %w", w.ID(), err)
		}
	}
	switch doubt := k.doubts.of(w.ID()); {
	case loss.Cause != "":
	case doubt == copied:
		loss.Cause = copiedDirectory
	case doubt == powerCut:
		loss.Cause = PowerCut
	case doubt == unproven && reached > end:
		loss.Cause = GroupAhead
	case doubt == unproven && !groups.complete && time.Since(w.since) < groupPatience:
		return false, nil
	}
	if loss.Cause == "" && !w.Unclean {
		return true, nil
	}
	if w.stored, _, err = k.bounds.read(ctx, w.Partition); err != nil {
		return false, fmt.Errorf("partition %s: %w", w.ID(), err)
	}
	if loss.Cause == "" {
		return true, nil
	}
	if skipsOffsets(w.Topic) {
		loss.Next = nextOffset(max(end, reached, w.stored.Start), w.stored.Ceiling, loss.Cause == Recovery)
	}
	if loss.Cause == copiedDirectory { // its ceiling and its groups are as old as the log
		loss.Next = max(loss.Next, BeyondUnknown(end))
	}
	loss.Time = k.config.Now()
	w.loss = &loss
	return true, nil
}

// nextOffset returns where a log continues that is known to have reached an offset. The ceiling keeps the gap short,
// unless the leaders have evidently not kept it, or the metadata has lost its newest changes too.
func nextOffset(reached, ceiling int64, oldMetadata bool) int64 {
	if oldMetadata || ceiling <= reached {
		return Beyond(max(reached, ceiling))
	}
	return max(ceiling, reached+minReserve)
}

var errSuperseded = errors.New("the metadata names another leader, of which the controller has not told this broker")

// examineElection gives loss its cause, unless the leader has only restarted since its unclean election.
func (k *Keeper) examineElection(ctx context.Context, w *waiter, loss *Report) error {
	state, err := k.readState(ctx, w)
	if err != nil {
		return err
	}
	if state.Leader != k.config.Replicas.NodeID() {
		return errSuperseded
	}
	w.alone = len(state.ISR) == 1 && len(state.ELR) == 0
	last := logend.LastEpoch(w.Log)
	if last >= state.UncleanEpoch {
		return nil
	}
	loss.Cause, loss.LeaderEpoch = UncleanElection, state.UncleanEpoch
	if election.Jumped(max(last, 0), state.UncleanEpoch) {
		loss.Cause = Recovery
	}
	return nil
}

// record stores the losses, and raises the ceilings above the gaps. That comes before the logs change, because a crash
// would hide the loss, and the next unclean leader must pass the offsets that this one gives out.
func (k *Keeper) record(ctx context.Context, ready []*waiter) error {
	var reports []Report
	var raises []raise
	for _, w := range ready {
		if w.loss == nil {
			continue
		}
		if w.loss.Cause != copiedDirectory {
			reports = append(reports, *w.loss)
		}
		if w.loss.Next > 0 {
			raises = append(raises, raise{partition: w.Partition, to: limits{Ceiling: w.loss.Next + minReserve}})
		}
	}
	if err := Record(ctx, k.config.Tree, reports...); err != nil {
		return err
	}
	return k.bounds.store(ctx, raises)
}

// begin continues the log as it was decided, and lets the replica lead. It waits for tiered storage until lookups ends.
func (k *Keeper) begin(ctx, lookups context.Context, w *waiter) error {
	start := w.stored.startOf(w.Log) // the gap would hide where the epoch of the trim has ended
	err := k.skipLost(w)
	if err == nil {
		err = k.repeatTrim(lookups, w, start)
	}
	if err == nil && w.Unclean {
		err = k.reportRecovered(ctx, w)
	}
	if err != nil && w.Waits() {
		return fmt.Errorf("partition %s: %w", w.ID(), err)
	}
	if err == nil {
		k.doubts.resolve(w.ID())
		k.config.Replicas.EndDelay(w.Delayed)
		k.progress.Wake()
	}
	return nil
}

func (k *Keeper) skipLost(w *waiter) error {
	if w.loss == nil || w.loss.Next == 0 {
		return nil
	}
	if w.Log.EndOffset() < w.loss.Next {
		if err := span(w.Log, w.Follower, fillerFor(w.loss.Cause), w.Epoch, w.loss.Next); err != nil {
			return err
		}
	}
	if invariants.Enabled && w.Log.EndOffset() < w.stored.Ceiling {
		invariants.Failf("partition %s continues at offset %d, below its ceiling of %d",
			w.ID(), w.Log.EndOffset(), w.stored.Ceiling)
	}
	if err := syncGap(w); err != nil || !w.alone {
		return err
	}
	return w.Follower.SetHighWatermark(w.loss.Next)
}

// syncGap makes a gap as durable as the records that will follow it. A log that leaves out syncs needs none: a power
// cut that takes the gap is a new doubt, and the next gap passes the ceiling that record has stored. Only a topic with
// an id has a ceiling. The gap of an unclean election is always synced, because the mark that has led to it is cleared.
func syncGap(w *waiter) error {
	if !w.Unclean && w.Log.DurableEnd() >= w.loss.Next && w.Topic.ID != [16]byte{} {
		return nil
	}
	return w.Log.Flush()
}

// repeatTrim deletes what was trimmed while this replica was away.
func (k *Keeper) repeatTrim(ctx context.Context, w *waiter, start int64) error {
	start = min(start, w.Log.EndOffset())
	if start <= 0 {
		return nil
	}
	if start > w.Log.RecoveryPoint() { // a power cut must not leave the start beyond the end
		if err := w.Log.Flush(); err != nil {
			return err
		}
	}
	if start > w.Log.HighWatermark() { // only committed records can be trimmed
		if err := w.Follower.SetHighWatermark(start); err != nil {
			return err
		}
	}
	// The partition has no leader until this is done, so it does not wait for a disk that cannot read trimmed records.
	if beforeGap, err := wholelog.Waiting(ctx, w.Partition).StartFor(start); err == nil {
		start = beforeGap
	}
	if _, err := w.Follower.MoveStart(start); err != nil {
		return err
	}
	if err := k.config.Dirs.CheckpointStartsOf(w.ID()); err != nil {
		return err
	}
	k.config.StartMoved(w.Partition)
	return nil
}

// warn logs one line for all the logs that have skipped offsets, since a power cut can concern thousands.
func (k *Keeper) warn(ready []*waiter, errs []error) {
	var skipped []*waiter
	for i, w := range ready {
		if errs[i] == nil && w.loss != nil && w.loss.Next > 0 {
			skipped = append(skipped, w)
		}
	}
	if len(skipped) > 0 {
		first := skipped[0]
		WarnOfSkip(k.config.Logger, first.ID().String(), first.loss.Next,
			"from_offset", first.loss.Offset, "cause", first.loss.Cause, "partitions", len(skipped))
	}
}
