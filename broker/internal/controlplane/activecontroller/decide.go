package activecontroller

import (
	"context"
	"errors"
	"iter"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/invariants"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// decision is a change of a partition with what the log says about it.
type decision struct {
	controller.PartitionChange
	before  controller.Partition
	reasons []string
}

// newDecision returns a decision that changes nothing yet.
func newDecision(topic *controller.Topic, n int32) decision {
	p := topic.Partitions[n]
	return decision{PartitionChange: controller.PartitionChange{Topic: topic, Number: n, Next: p}, before: p}
}

// take adopts the next state, if it is a change.
func (d *decision) take(next controller.Partition, reason string) {
	if next.LeaderEpoch != d.Next.LeaderEpoch || !slices.Equal(next.Replicas, d.Next.Replicas) {
		d.Next, d.reasons = next, append(d.reasons, reason)
	}
}

// conflictAttempts limits how often a change is decided again at once. After that its event or request fails, and is
// repeated later.
const conflictAttempts = 10

// retryConflicts repeats an attempt to read, decide and write while others write in between. Restarted brokers and the
// leaders of old Kafkas write partition states themselves.
func retryConflicts(attempt func() error) (err error) {
	for range conflictAttempts {
		if err = attempt(); !errors.Is(err, meta.ErrBadVersion) {
			break
		}
	}
	return err
}

// elect writes the leaders, ISRs and assignments that the stored topics should have now, in one batch.
func (t *term) elect(ctx context.Context, stored []controller.Topic, offline offlineFunc) error {
	defer t.sendInquiries()
	brokers := t.statuses()
	var decisions []decision
	for i := range stored {
		topic := &stored[i]
		effective, err := replica.EffectiveConfig(t.settings(), topic.Config)
		if err != nil {
			return err
		}
		for n := range int32(len(topic.Partitions)) {
			if d := t.decide(topic, n, t.conditions(brokers, topic.Name, &effective, offline(topic, n))); d.reasons != nil {
				decisions = append(decisions, d)
			}
		}
	}
	if err := t.commit(ctx, decisions); err != nil {
		return err
	}
	for i := range decisions {
		if d := &decisions[i]; d.elected() {
			delete(t.comparisons, logdir.TopicPartition{Topic: d.Topic.Name, Partition: d.Number})
		}
	}
	return nil
}

// decide handles failures first, so that requests see a state that fits the brokers.
func (t *term) decide(topic *controller.Topic, n int32, c election.Conditions) decision {
	d, w := newDecision(topic, n), t.backlog[topic.Name]
	if stale := t.staleFor(d.before); stale != nil {
		c.Offline = slices.Concat(c.Offline, stale)
		// A failed probe does not prove that the broker is gone, so it must not cost a record.
		c.Unclean = false
	}
	if w != nil && len(w.left) > 0 {
		// These brokers may be back already, and then they are candidates if the partition is left without a leader.
		gone := c
		gone.Offline, gone.Comparing = slices.Concat(w.left, c.Offline), true
		d.take(election.Failover(d.Next, gone))
	}
	d.take(t.failover(&d, c))
	if w != nil {
		for _, r := range w.requests[n] {
			d.take(r.try(d.Next, c), r.reason)
		}
	}
	// If the leader has to move, completeReassignments prepares that first. A deletion needs to know all replicas.
	if next, ok := election.Complete(d.Next, c); ok && next.Leader == d.Next.Leader && !topic.Deleting {
		d.take(next, reassignmentComplete)
	}
	return d
}

// commit writes decisions, applies them to their stored topics and logs them.
func (t *term) commit(ctx context.Context, decisions []decision) error {
	changes := make([]controller.PartitionChange, len(decisions))
	for i := range decisions {
		if invariants.Enabled {
			decisions[i].assertElection()
		}
		changes[i] = decisions[i].PartitionChange
		if len(changes[i].Next.ELR) > 0 {
			if err := t.vouchForELRs(ctx); err != nil {
				return err
			}
		}
	}
	if err := t.control.ChangePartitions(ctx, changes); err != nil {
		t.recordUnconfirmed(decisions, err)
		return err
	}
	t.record(decisions)
	return nil
}

// statuses returns the status of each registered broker.
func (t *term) statuses() map[int32]election.Status {
	live := t.live.Load()
	statuses := make(map[int32]election.Status, len(live.Brokers))
	for _, b := range live.Brokers {
		switch state := t.health.State(b.ID); {
		case state == liveness.Down:
			statuses[b.ID] = election.Down
		case t.isStopping(b.ID, b.Epoch):
			statuses[b.ID] = election.Stopping
		case state == liveness.Silent:
			statuses[b.ID] = election.Silent
		default:
			statuses[b.ID] = election.Healthy
		}
	}
	return statuses
}

func (t *term) conditions(
	brokers map[int32]election.Status, name string, topic *config.Topic, offline []int32,
) election.Conditions {
	topic = systemtopic.Protected(t.settings(), name).Restrict(topic)
	if topic.RemoteStorageEnable {
		offline = slices.Concat(offline, t.withoutTieredLogs())
	}
	return election.Conditions{
		Brokers: brokers, Disks: t.health.Troubled(), Unreached: t.health.Unreached(),
		Offline: offline, Legacy: *t.legacy.Load(),
		MinISR: int(topic.MinInsyncReplicas), Unclean: topic.UncleanElection, OldFormat: topic.Magic < 2,
	}
}

// withoutTieredLogs returns the live brokers that would take their first local segment for the log start. As leaders
// they would pass it on, and all that is only in the remote store would be deleted.
func (t *term) withoutTieredLogs() (ids []int32) {
	for _, b := range t.live.Load().Brokers {
		if !slices.Contains(b.Node.Capabilities, config.TieredLogsCapability) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// cached is a partition as the catalog has it. That is enough to tell whether there is work to do, but what is written
// is always decided from the tree.
type cached struct {
	id         logdir.TopicPartition
	state      controller.Partition
	conditions election.Conditions
}

// cachedOf reports false for a partition that the controller has not applied yet.
func (t *term) cachedOf(p *replica.Partition, brokers map[int32]election.Status) (cached, bool) {
	l := p.Leadership()
	state := controller.Partition{Replicas: l.Replicas, ISR: l.ISR, Leader: l.Leader, LeaderEpoch: l.Epoch}
	t.mu.Lock()
	moving := t.reassigning[p.Topic.Name][p.Index]
	t.mu.Unlock()
	state.Adding, state.Removing = moving.Adding, moving.Removing
	return cached{p.ID(), state, t.conditions(brokers, p.Topic.Name, p.Topic.Config(), l.Offline)}, len(l.Replicas) > 0
}

// cachedPartitions yields the partitions of topics from the catalog. A list of them all would take tens of megabytes.
func (t *term) cachedPartitions(topics ...*replica.Topic) iter.Seq[cached] {
	return func(yield func(cached) bool) {
		brokers := t.statuses()
		for _, topic := range topics {
			for _, p := range topic.Partitions() {
				if c, ok := t.cachedOf(p, brokers); ok && !yield(c) {
					return
				}
			}
		}
	}
}

// unsettled reports whether the controller may change the partition without being asked.
func (c *cached) unsettled() bool {
	if c.state.Leader == election.NoLeader { // the catalog does not have the ELR
		return slices.ContainsFunc(c.state.Replicas, func(id int32) bool {
			return c.conditions.Brokers[id] != election.Offline
		})
	}
	_, reason := election.Failover(c.state, c.conditions)
	_, completes := election.Complete(c.state, c.conditions)
	mayHaveELR := len(c.state.ISR) < c.conditions.MinISR
	return reason != "" || completes || mayHaveELR && c.conditions.MustGiveWay(c.state, c.state.Replicas)
}

// Recheck makes the controller look for partitions that need another leader or ISR, because the health of a broker or
// a default setting has changed. It does not block.
func (c *Controller) Recheck() { c.events.Notify(recheckEvent) }

func (t *term) handleRecheck(ctx context.Context) error {
	for p := range t.cachedPartitions(t.catalog.All()...) {
		if p.unsettled() {
			t.addToBacklog(p.id.Topic)
		}
	}
	return t.handleBacklog(ctx)
}

// revisitIfUnsettled follows a change outside the event goroutine, which handleRecheck may have come too early to see.
func (t *term) revisitIfUnsettled(name string) {
	known := t.catalog.ByName(name)
	if known == nil {
		return
	}
	for p := range t.cachedPartitions(known) {
		if p.unsettled() {
			t.post(func() { t.addToBacklog(name) })
			return
		}
	}
}
