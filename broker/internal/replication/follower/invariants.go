package follower

import "gregor/internal/invariants"

// assertClaim precedes each fetch offset that the leader will take for an acknowledgement. It runs only behind
// invariants.Enabled.
func (f *fetcher) assertClaim(p *partition, claim int64) {
	// The leadership is read last, because the fetcher of a later epoch may truncate the log at any time.
	if durable := p.Log.DurableEnd(); claim > durable && p.Leadership().Follower == p.follower {
		invariants.Failf("partition %s acknowledges offset %d, but is durable up to %d", p.ID(), claim, durable)
	}
	if f.unsyncedBytes < 0 {
		invariants.Failf("the fetcher of partition %s counts %d unsynced bytes", p.ID(), f.unsyncedBytes)
	}
}
