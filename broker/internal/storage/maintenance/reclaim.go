package maintenance

import (
	"context"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// FullDiskBatch is how many partitions are rolled on a full disk before their segments are deleted. Each roll takes a
// little space, which has to come back before the spare space is used up.
const FullDiskBatch = 16

// Reclaim frees the space of records that are deleted already, for a disk that rejects producers. Otherwise a follower
// would keep their segments until the next check, and an active segment would stay until it is full, which is never.
func (m *Manager) Reclaim(ctx context.Context, partitions []*replica.Partition) {
	m.outsideCheck(func(failures map[*replica.Partition]error) {
		var due []expiry
		for _, p := range partitions {
			limits := log.Forever()
			if start := p.Log.StartOffset(); start == p.Log.EndOffset() {
				limits = log.Retention{Ms: -1, Bytes: 0}.Keeping(start, log.KeepUnlimited)
			}
			found, err := retainLog(ctx, p, limits)
			m.retentionFailed(failures, p, err)
			if found {
				due = append(due, expiry{partition: p, due: true})
			}
		}
		m.deleteAll(ctx, due, failures)
	})
	m.sweepDue.notify()
	if !m.retentionBegun.Load() && !m.postponed() {
		m.CheckRetention() // expired records need not wait for the end of the start-up
	}
}

// postponed reports whether the operator has delayed the first check, as one does to look at old records. The default
// delay only spares a broker that is starting, so it gives way when a disk needs the space.
func (m *Manager) postponed() bool {
	if m.retentionBegun.Load() {
		return false
	}
	return m.settings().DescribeBroker([]string{"log.initial.task.delay.ms"})[0].Source != config.SourceDefault
}

// RepeatCheck is CheckRetention, except that it does not bring the first check forward: an operator may have delayed
// that to look at old records.
func (m *Manager) RepeatCheck() {
	if m.retentionBegun.Load() {
		m.CheckRetention()
	}
}
