package replica_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
)

func TestHighWatermarkFollowsTheSlowestMemberOfTheISR(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2, 3))
		for range 3 {
			n.write(p)
		}
		n.fetch(p, 3, 2)
		want(t, "while a follower has not fetched", p.Log.HighWatermark(), 0)
		n.fetch(p, 2, 3)
		want(t, "with both followers", p.Log.HighWatermark(), 2)

		release := n.holdSyncs()
		n.write(p)
		n.fetch(p, 4, 2, 3)
		want(t, "before the leader's own sync", p.Log.HighWatermark(), 3)
		release()
		want(t, "after it", p.Log.HighWatermark(), 4)
	})
}

func TestInvalidFetchesCommitNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 5, 1, 2))
		n.write(p)
		for f, code := range map[isr.Fetch]error{
			claim(2, 4, 1):               kerr.FencedLeaderEpoch,
			claim(2, 6, 1):               kerr.UnknownLeaderEpoch,
			claim(2, 5, 2):               kerr.OffsetOutOfRange,
			claim(4, 5, 1):               kerr.UnknownLeaderEpoch,
			claim(4, replica.NoEpoch, 1): kerr.NotLeaderForPartition,
		} {
			wantError(t, fmt.Sprint(f), p.NoteFetch(f, time.Now()), code)
		}
		want(t, "high watermark", p.Log.HighWatermark(), 0)
		must(t, p.NoteFetch(claim(2, replica.NoEpoch, 1), time.Now()))
		want(t, "high watermark after a fetch of an old version", p.Log.HighWatermark(), 1)

		n.leaderAndISR(state(2, 6, 1, 2))
		wantError(t, "fetch from a follower", p.NoteFetch(claim(3, 6, 1), time.Now()), kerr.NotLeaderForPartition)
	})
}

func TestFetchesCountOnlyInTheirLeaderEpoch(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2, 3))
		n.write(p)
		n.fetch(p, 1, 2)
		n.leaderAndISR(state(self, 3, 1, 2, 3)) // broker 2 may have truncated in epoch 2
		n.fetch(p, 1, 3)
		want(t, "high watermark", p.Log.HighWatermark(), 0)
		n.fetch(p, 1, 2)
		want(t, "high watermark once both have fetched again", p.Log.HighWatermark(), 1)
	})
}

func TestLaggingFollowerLeavesAndRejoins(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2, 3))
		n.write(p)
		n.fetch(p, 1, 2)
		time.Sleep(n.settings.Replication.LagTimeMax)
		p.CheckFollowers()
		n.wantEvents()

		time.Sleep(time.Millisecond)
		synctest.Wait()
		p.CheckFollowers()
		p.CheckFollowers()
		n.wantEvents("propose t-0")
		wantIDs(t, "proposed ISR", p.Proposal().ISR, 1, 2)
		want(t, "high watermark before the controller agrees", p.Log.HighWatermark(), 0)
		p.SetISR(1, 11, []int32{1, 2})
		want(t, "high watermark afterwards", p.Log.HighWatermark(), 1)
		want(t, "under-replicated", p.UnderReplicated(), true)

		n.fetch(p, 1, 3)
		n.wantEvents("propose t-0")
		wantIDs(t, "proposed ISR", p.Proposal().ISR, 1, 2, 3)
		p.SetISR(1, 12, []int32{1, 2, 3})
		want(t, "proposal", p.Proposal(), nil)
		want(t, "under-replicated", p.UnderReplicated(), false)
		want(t, "shrinks and expands", fmt.Sprint(n.ISRChanges()), "1 1")
	})
}

func TestProposedMemberCountsUntilItIsRejected(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2))
		n.fetch(p, 0, 2, 3)
		n.write(p)
		time.Sleep(5 * time.Second) // so that only the proposal speaks for broker 3
		n.fetch(p, 1, 2)
		want(t, "high watermark while the controller may have added broker 3", p.Log.HighWatermark(), 0)
		p.Withdraw(p.Proposal())
		want(t, "high watermark after the rejection", p.Log.HighWatermark(), 1)
	})
}

func TestOlderISRsAreIgnored(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2, 3))
		p.SetISR(1, 12, []int32{1, 2})
		p.SetISR(1, 11, []int32{1})
		p.SetISR(0, 13, []int32{1})
		n.leaderAndISR(state(self, 1, 1, 2, 3)) // repeated
		n.updateMetadata(state(self, 1, 1, 2, 3))
		wantIDs(t, "ISR", p.Leadership().ISR, 1, 2)
		want(t, "partition epoch", p.Leadership().PartitionEpoch, 12)
	})
}

func TestMinISR(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1))
		n.setMinISR(p, 2)
		p.CheckFollowers()
		wantError(t, "one in sync", p.CheckMinISR(), kerr.NotEnoughReplicas, "[1] of its replicas [1 2 3]")
		want(t, "under min ISR", p.UnderMinISR(), true)
		n.write(p) // as with acks=1
		want(t, "high watermark with too few replicas", p.Log.HighWatermark(), 0)

		n.setMinISR(p, 1)
		p.CheckFollowers()
		wantError(t, "after lowering the setting", p.CheckMinISR(), nil)
		want(t, "under min ISR at the minimum", p.UnderMinISR(), false)
		want(t, "high watermark", p.Log.HighWatermark(), 1)

		n.setMinISR(p, 5)
		want(t, "min ISR above the replication factor", p.MinISR(), 3)
		growing := state(self, 2, 1, 2)
		growing.Adding = []int32{3}
		n.leaderAndISR(growing)
		wantError(t, "while a replica is being added", p.CheckMinISR(), nil)
		want(t, "under-replicated", p.UnderReplicated(), false)
	})
}

func TestNothingIsCommittedWithoutAnEligibleReplica(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		peers, asked := n.peers(), false
		peers.Exclude = func(*replica.Partition) { asked = true }
		n.Connect(peers)
		p := n.leaderAndISR(state(self, 1, 1, 2))
		n.write(p)
		n.fetch(p, 1, 2)
		want(t, "asked for an exclusion", asked, true)
		want(t, "high watermark", p.Log.HighWatermark(), 0)

		pending := p.PendingExclusion()
		wantIDs(t, "replicas to exclude", pending.Replicas, 3)
		p.SetISR(1, 11, []int32{1, 2})
		p.Excluded(pending)
		want(t, "high watermark after an exclusion from an older state", p.Log.HighWatermark(), 0)
		p.Excluded(p.PendingExclusion())
		want(t, "high watermark after one from the current state", p.Log.HighWatermark(), 1)
	})
}
