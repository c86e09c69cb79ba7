package replica_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

func TestLeaderBecomesFollowerAndLeadsAgain(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2, 3))
		wantError(t, "leader", p.CheckLeader(), nil)
		n.write(p)

		n.leaderAndISR(state(2, 2, 1, 2, 3))
		wantError(t, "follower", p.CheckLeader(), kerr.NotLeaderForPartition, "led by broker 2")
		_, err := tryAppend(p)
		wantError(t, "a client's append to a follower", err, log.ErrNotLeader)
		want(t, "followers that a follower knows", len(p.Followers()), 0)
		follower := p.Leadership().Follower
		_, err = follower.Append(oneRecord(1, 2), log.CopyOptions{})
		must(t, err)

		n.leaderAndISR(state(self, 3, 1, 3))
		_, err = follower.Append(oneRecord(2, 2), log.CopyOptions{})
		wantError(t, "a late response of the old leader", err, log.ErrNotFollower)
		want(t, "follower of a leader", p.Leadership().Follower, nil)
		want(t, "start of the epoch", p.EpochStart(), 2)
		want(t, "offset of the next write", n.write(p).BaseOffset, 2)
	})
}

// Followers join the ISR only at the start of the epoch. If that were above the log end, none could, and
// min.insync.replicas would refuse the writes that lead there.
func TestEpochStartsAfterATruncationThatIsUnderWay(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		electing := make(chan struct{})
		n.DelayLeaders(func(*replica.Partition, bool) bool {
			close(electing)
			return false
		}, nil)
		p := n.leaderAndISR(state(2, 1, 1, 2))
		follower := p.Leadership().Follower
		_, err := follower.Append(slices.Concat(oneRecord(0, 1), oneRecord(1, 1)), log.CopyOptions{})
		must(t, err)

		var election sync.WaitGroup
		must(t, follower.Truncate(1, func(int64) error {
			election.Go(func() { n.leaderAndISR(state(self, 2, 1)) })
			<-electing
			return nil
		}))
		election.Wait()
		want(t, "start of the epoch", p.EpochStart(), 1)
		n.fetch(p, 1, 3)
		n.wantEvents("propose t-0")
	})
}

// A broker whose disk hangs can miss the epochs in which another has led, and has acknowledged records that it lacks.
func TestLeaderThatMissedItsSuccessorWaitsAfterAnUncleanElection(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		var delayed []replica.Delayed
		n.DelayLeaders(
			func(_ *replica.Partition, unclean bool) bool { return unclean },
			func(d replica.Delayed) { delayed = append(delayed, d) })
		electUncleanly := func(epoch int32) {
			s := state(self, epoch, 1)
			s.Recovering = true
			n.leaderAndISR(s)
		}
		p := n.leaderAndISR(state(self, 1, 1, 2))

		electUncleanly(4)
		want(t, "leads at once", p.Leadership().IsLeader, false)
		if len(delayed) != 1 || !delayed[0].Unclean || delayed[0].Epoch != 4 {
			t.Fatalf("got the delays %+v, want one for the unclean election", delayed)
		}
		n.EndDelay(delayed[0])
		wantError(t, "after the delay", p.CheckLeader(), nil)

		electUncleanly(5)
		wantError(t, "in the next epoch, with no leader in between", p.CheckLeader(), nil)
	})
}

func TestFollowerLastsForOneLeaderEpoch(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(2, 1, 1, 2, 3))
		first := p.Leadership().Follower
		n.leaderAndISR(state(2, 1, 1, 2))
		want(t, "follower after a change of the ISR", p.Leadership().Follower, first)

		n.leaderAndISR(state(2, 2, 1, 2))
		_, err := first.Append(oneRecord(0, 1), log.CopyOptions{})
		wantError(t, "append under the old epoch", err, log.ErrNotFollower)

		second := p.Leadership().Follower
		n.leaderAndISR(state(replica.NoLeader, 3, 2))
		want(t, "active without a leader", p.Leadership().Active(), false)
		_, err = second.Append(oneRecord(0, 2), log.CopyOptions{})
		wantError(t, "append without a leader", err, log.ErrNotFollower)
	})
}

func TestStaleDecisionsAreIgnored(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(2, 5, 1, 2, 3))
		n.leaderAndISR(state(self, 4, 1, 2, 3))
		n.updateMetadata(state(3, 4, 1, 2, 3))
		want(t, "leader", p.Leadership().Leader, 2)
		want(t, "epoch", p.LeaderEpoch(), 5)

		errs := n.StopReplicas([]replica.Stop{{TopicPartition: p.ID(), Epoch: 4, Delete: true}})
		wantError(t, "old StopReplica", errs[0], kerr.FencedLeaderEpoch)
		want(t, "still follows", p.Leadership().Active(), true)
		want(t, "still has its directory", n.hasDirectory("t", 0), true)
	})
}

func TestUpdateMetadataTakesLeadershipButNeverGivesIt(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.updateMetadata(state(self, 1, 1, 2, 3))
		want(t, "leads", p.Leadership().IsLeader, false)
		want(t, "has a directory", n.hasDirectory("t", 0), false)

		p = n.leaderAndISR(state(self, 1, 1, 2, 3))
		n.updateMetadata(state(self, 2, 1, 2, 3))
		wantError(t, "leader", p.CheckLeader(), nil)
		want(t, "epoch before LeaderAndIsr", p.LeaderEpoch(), 1)

		n.updateMetadata(state(2, 3, 1, 2, 3))
		want(t, "leads or follows before LeaderAndIsr", p.Leadership().Active(), false)
		_, err := tryAppend(p)
		wantError(t, "append", err, log.ErrNotLeader)
		n.leaderAndISR(state(2, 3, 1, 2, 3))
		want(t, "follows after LeaderAndIsr", p.Leadership().Follower != nil, true)
	})
}

func TestClientsFindOnlyTheCurrentLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.apply(replica.UpdateOf(new(topic("t", 1, state(self, 5, 1), state(2, 5, 2)))))
		for _, c := range []struct {
			topic            string
			partition, epoch int32
			want             error
		}{
			{"t", 0, 5, nil},
			{"t", 0, replica.NoEpoch, nil},
			{"t", 0, 4, kerr.FencedLeaderEpoch},
			{"t", 0, 6, kerr.UnknownLeaderEpoch},
			{"t", 1, 5, kerr.NotLeaderForPartition},
			{"t", 2, 5, kerr.UnknownTopicOrPartition},
			{"t", -1, 5, kerr.UnknownTopicOrPartition},
			{"other", 0, 5, kerr.UnknownTopicOrPartition},
		} {
			_, err := replica.Leader(n.Catalog().ByName(c.topic), c.partition, c.epoch)
			wantError(t, c.topic, err, c.want)
		}

		m := n.partition("t", 1).Metadata(&cluster.Snapshot{Self: self, Brokers: []cluster.Broker{{ID: 1}, {ID: 3}}})
		wantError(t, "metadata with the leader gone", m.Err, kerr.LeaderNotAvailable)
		want(t, "leader", m.Leader, replica.NoLeader)
		wantIDs(t, "offline replicas", m.Offline, 2)
	})
}

func TestRestartedReplicaWaitsForTheController(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.leaderAndISR(state(2, 1, 1, 2, 3))
		n.start(topic("t", 1, state(2, 1, 1, 2, 3), state(2, 1, 1, 2, 3)))
		want(t, "follows the stored leader", n.partition("t", 0).Leadership().Active(), false)
		want(t, "an empty log for a member of the ISR", n.hasDirectory("t", 1), false)
		want(t, "follows when told", n.leaderAndISR(state(2, 1, 1, 2, 3)).Leadership().Active(), true)
	})
}

func TestSingleBrokerDoesNotWaitForImportedReplicas(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		n.start(topic("t", 1, state(self, 1, 1, 2, 3)))
		p := n.partition("t", 0)
		n.setMinISR(p, 3)
		wantError(t, "min ISR", p.CheckMinISR(), nil)
		n.write(p)
		want(t, "high watermark", p.Log.HighWatermark(), 1)
	})
}
