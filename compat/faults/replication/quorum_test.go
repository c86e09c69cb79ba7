package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// quorumDirectory is where a node keeps its copy of the metadata, beside its partitions.
const quorumDirectory = "gregor-quorum"

// quorum is the built-in quorum. It lives in the brokers, on their disks and behind their proxies, so every fault of a
// broker is one of the quorum too.
type quorum struct{}

func (quorum) settings(c *cluster, _ int32) []string {
	var addrs []string
	for _, n := range c.nodes {
		addrs = append(addrs, n.peerAddr)
	}
	return []string{"gregor.cluster=" + strings.Join(addrs, ",")}
}

// voters returns how many nodes of a cluster vote.
func voters(size int) int {
	if size >= 5 {
		return 5
	}
	return 3
}

// brokersNeeded counts the nodes without a vote too, because they may be the first to start.
func (quorum) brokersNeeded(size int) int { return size - voters(size)/2 }

func (quorum) remove(c *cluster, id int32) { c.operate("cluster", "remove", fmt.Sprint(id), "--yes") }

func (quorum) disconnect(int32) func() { return func() {} }

func (quorum) faults(c *campaign) []fault {
	killMajority := func(n *node) {
		n.kill()
		for _, other := range c.shuffle(c.others(n))[:len(c.nodes)/2] {
			other.kill()
		}
	}
	return []fault{{name: "kill the majority", begin: act(killMajority)}}
}

func (quorum) leader(ctx context.Context, c *cluster) *node {
	for _, n := range c.nodes {
		if q, err := c.describeQuorum(ctx, n); err == nil && slices.Contains(c.ids(), q.LeaderID) {
			return c.node(q.LeaderID)
		}
	}
	return nil
}

// check requires that the quorum has all its voters, each with all committed entries. A broker that has lost its
// disk serves partitions before it votes again, and until then the quorum survives fewer faults.
func (quorum) check(ctx context.Context, c *cluster) error {
	before, err := c.describeQuorum(ctx, c.nodes[0])
	if err != nil {
		return err
	}
	// The log keeps growing, so the voters are compared with what was committed a moment ago.
	q, err := c.describeQuorum(ctx, c.nodes[0])
	if err != nil {
		return err
	}
	caughtUp := map[int32]bool{}
	for _, voter := range q.CurrentVoters {
		if voter.LogEndOffset >= before.HighWatermark {
			caughtUp[voter.ReplicaID] = true
		}
	}
	if len(caughtUp) != voters(len(c.nodes)) || len(q.CurrentVoters)+len(q.Observers) != len(c.nodes) {
		return fmt.Errorf("the quorum has committed %d, with leader %d, voters %+v and observers %+v",
			before.HighWatermark, q.LeaderID, q.CurrentVoters, q.Observers)
	}
	return nil
}

// describeQuorum fails unless the broker knows a leader.
func (c *cluster) describeQuorum(ctx context.Context, n *node) (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	resp, err := req.RequestWith(ctx, n.direct)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", n, err)
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("%v does not describe the quorum: %v", n, kerr.ErrorForCode(resp.ErrorCode))
	}
	q := &resp.Topics[0].Partitions[0]
	if err = kerr.ErrorForCode(q.ErrorCode); err == nil && q.LeaderID < 0 {
		err = errors.New("the quorum has no leader")
	}
	if err != nil {
		return nil, fmt.Errorf("%v: %w", n, err)
	}
	return q, nil
}
