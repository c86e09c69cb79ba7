package cluster

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem"
)

// fakeQuorum is led by node 1. Its clock is far from the client's.
type fakeQuorum struct {
	voters, observers []int32
	silentMs          map[int32]int64 // -1 for a member that the leader has never heard from
	cutOff            []int32         // the nodes that know no leader
	errorCode         int16
	nodes             []kmsg.DescribeQuorumResponseNode
}

func (q *fakeQuorum) describe(broker int32) kmsg.Response {
	const now, end = 1_000_000, 100
	states := func(ids []int32) (all []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) {
		for _, id := range ids {
			r := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
			r.ReplicaID, r.LogEndOffset = id, -1
			if silent := q.silentMs[id]; silent >= 0 {
				r.LogEndOffset, r.LastFetchTimestamp = end-silent/1000, now-silent
			}
			all = append(all, r)
		}
		return all
	}
	p := kmsg.DescribeQuorumResponseTopicPartition{
		LeaderID: 1, LeaderEpoch: 4, CurrentVoters: states(q.voters), Observers: states(q.observers),
	}
	if slices.Contains(q.cutOff, broker) {
		p.ErrorCode, p.LeaderID, p.LeaderEpoch = kerr.NotLeaderForPartition.Code, -1, 9
	}
	return &kmsg.DescribeQuorumResponse{ErrorCode: q.errorCode, Nodes: q.nodes, Topics: []kmsg.DescribeQuorumResponseTopic{
		{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}},
	}}
}

func (q *fakeQuorum) remove(id int32) kmsg.Response {
	if !slices.Contains(q.voters, id) {
		return &kmsg.UnregisterBrokerResponse{ErrorCode: kerr.BrokerIDNotRegistered.Code}
	}
	q.voters = minus(q.voters, []int32{id})
	return &kmsg.UnregisterBrokerResponse{}
}

func startFakeQuorum(t *testing.T) *fakeCluster {
	f := startFake(t, 4)
	f.with(func() {
		f.quorum = &fakeQuorum{voters: []int32{3, 1, 2}, observers: []int32{4}, silentMs: map[int32]int64{2: 40}}
	})
	return f
}

func TestStatusShowsTheQuorum(t *testing.T) {
	f := startFakeQuorum(t)
	f.with(func() { f.quorum.cutOff, f.quorum.silentMs[4] = []int32{4}, -1 })
	contains(t, f.cluster.Output("status"), "1 leader up 0 - 2 voter up 0 40ms 3 voter up 0 0s 4 observer away - -",
		"survives the loss of 1 voter", "The cluster is healthy.")
	contains(t, f.cluster.Output("status", "--format", "json"), `"quorum":{"leader":1,"epoch":4,`,
		`{"id":2,"role":"voter","away":false,"lag":0,"last_contact_ms":40}`, `"failure_tolerance":1}`)

	f.with(func() { f.quorum.silentMs[3] = 61_400 })
	stdout, _, err := f.cluster.Run("status")
	contains(t, stdout, "3 voter away 61 1m1s", "does not survive the loss of another voter")
	contains(t, err, "the cluster is degraded voter 3 of the quorum is away")
}

func TestVoterIsAwayOnceItsBrokerIsDown(t *testing.T) {
	f := startFakeQuorum(t)
	f.addTopic("orders", "1", []int32{1, 2})
	f.stop(2)
	stdout, _, _ := f.cluster.Run("status")
	contains(t, stdout, "2 voter away 0 40ms", "does not survive")
}

func TestStatusWithoutAMajority(t *testing.T) {
	f := startFakeQuorum(t)
	f.with(func() {
		f.quorum.cutOff = []int32{1, 4}
		f.listeners[2].Close()
		f.listeners[3].Close()
	})
	stdout, _, err := f.cluster.Run("status")
	contains(t, stdout, "1 voter up - - 2 voter away - - 3 voter away - - 4 observer up", "has no leader")
	contains(t, err, "the cluster is unavailable the quorum has no leader", "2 of the voters 1, 2, 3", "cluster recover")
	f.cluster.Fails("the quorum has no leader", "remove", "3")
}

func TestOverloadedVotersAreNotTakenForLost(t *testing.T) {
	f := startFakeQuorum(t)
	var address *net.TCPAddr
	f.with(func() {
		address = f.listeners[2].Addr().(*net.TCPAddr)
		f.quorum.cutOff = []int32{1, 2, 4}
		f.quorum.nodes = []kmsg.DescribeQuorumResponseNode{
			{NodeID: 2, Listeners: []kmsg.DescribeQuorumResponseNodeListener{{Host: "127.0.0.1", Port: uint16(address.Port)}}},
		}
		f.problems = map[int32]problem.List{
			1: {{Kind: problem.DiskSlow, Subject: problem.Broker(1), Cause: "broker 1 has a slow disk"}},
			2: {{Kind: problem.CPUOverloaded, Subject: problem.Broker(2), Cause: "broker 2 lacks CPU"}},
		}
	})
	f.stop(2) // it has lost its session, and still runs
	f.stop(3)
	stdout, _, err := f.cluster.Run("status", "-b", address.String())
	contains(t, err, "enough of the voters 1, 2, 3 run")
	contains(t, stdout, "broker 1 has a slow disk", "broker 2 lacks CPU")
}

func TestStatusDoesWithoutTheQuorum(t *testing.T) {
	f := startFakeQuorum(t)
	for code, warns := range map[*kerr.Error]bool{kerr.ClusterAuthorizationFailed: false, kerr.UnknownServerError: true} {
		f.with(func() { f.quorum.errorCode = code.Code })
		stdout, stderr, err := f.cluster.Run("status", "--format", "json")
		contains(t, stdout, `"quorum":null`)
		if err != nil || strings.Contains(stderr, "the state of the quorum is unknown") != warns {
			t.Errorf("%s: got %v and the warning %q", code.Message, err, stderr)
		}
	}
}

// A Kafka broker whose controllers are down goes on serving its metadata.
func TestStatusWhenTheQuorumTimesOut(t *testing.T) {
	f := startFakeQuorum(t)
	f.with(func() { f.quorum.errorCode = kerr.RequestTimedOut.Code })
	f.cluster.Fails("the cluster is unavailable\nno leader of the quorum has answered", "status")
}

func TestRemove(t *testing.T) {
	startFake(t, 1).cluster.Fails("the cluster has no quorum", "remove", "2")
	f := startFakeQuorum(t)
	f.addTopic("orders", "1", []int32{1, 2})
	f.cluster.Fails("ID is missing", "remove")
	f.cluster.Fails(`"one" is not the ID of a broker`, "remove", "one")
	f.cluster.Fails("node 2 still has 1 replica; run gregor cluster drain 2", "remove", "2")
	f.cluster.Fails("node 3 is running; stop it", "remove", "3")
	f.stop(3)
	f.cluster.Prints("Dry run", "remove", "3", "--dry-run")
	contains(t, f.cluster.Output("remove", "3"), "3 voter Removed node 3.")
	f.cluster.Fails("the cluster has no node 3", "remove", "3")

	for _, id := range []string{"1", "4"} { // 1 is the controller
		f := startFakeQuorum(t)
		f.with(func() { f.quorum.voters, f.quorum.observers = []int32{1, 4}, nil })
		f.cluster.Prints("Removed node "+id, "remove", id)
	}
}

// Any other broker may be one that hangs, and that stays registered while the quorum has no leader.
func TestStatusUsesTheMetadataOfTheBootstrapServer(t *testing.T) {
	f := startFakeQuorum(t)
	f.addTopic("orders", "1", []int32{1})
	f.with(func() { f.lagging = true })
	for range 5 {
		f.cluster.Prints(`"partitions":1,`, "status", "--format", "json")
	}
}

func TestDrainDoesNotAdviseStoppingTheMajority(t *testing.T) {
	f := startFakeQuorum(t)
	f.addTopic("orders", "1", []int32{2}, []int32{3})
	contains(t, f.cluster.Output("drain", "3", "4"), "Stop them now", "with gregor cluster remove -b ")
	contains(t, f.cluster.Output("drain", "2", "3"), "brokers 2, 3. The quorum would lose its majority without them")
}
