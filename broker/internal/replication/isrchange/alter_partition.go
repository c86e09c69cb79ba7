package isrchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/isr"
)

var errNoController = errors.New("no controller is reachable")

func compareChanges(a, b change) int {
	p, q := a.partition, b.partition
	return cmp.Or(cmp.Compare(p.Topic.Name, q.Topic.Name), cmp.Compare(p.Index, q.Index))
}

// store makes one attempt at each change.
func (s *Sender) store(ctx context.Context, changes []change) error {
	controller := s.config.Cluster.Snapshot().Controller
	reachable := controller >= 0 && s.health(controller) == isr.Healthy
	var ask []change
	var visits []visit
	for _, c := range changes {
		switch {
		case c.partition.Topic.ID == [16]byte{}, (!reachable || leavesForLoss(c)) && c.Joining == nil:
			visits = append(visits, visit{change: c, action: writeProposal})
		case !reachable && s.unanswered[c.Proposal]:
			visits = append(visits, visit{change: c, action: invalidate}) // so that it does not keep removals waiting
		default:
			ask = append(ask, c)
		}
	}
	more, err := s.alterPartitions(ctx, controller, ask)
	return errors.Join(err, s.visitTree(ctx, append(visits, more...)))
}

// alterPartitions asks the controller. It returns the changes that need the metadata tree as well.
func (s *Sender) alterPartitions(ctx context.Context, controller int32, changes []change) ([]visit, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	resp, err := s.request(ctx, controller, s.requestFor(changes))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	results := resultsOf(resp)
	var visits []visit
	for _, c := range changes {
		t := c.partition.Topic
		result := cmp.Or(results[key{id: t.ID, index: c.partition.Index}], results[key{name: t.Name, index: c.partition.Index}])
		switch {
		case err != nil || result == nil:
			// A leader that was cut off may not have heard that it was replaced, or of the new controller.
			if s.unanswered[c.Proposal] {
				visits = append(visits, visit{change: c, action: readOnly})
			}
		case result.ErrorCode == 0:
			c.partition.SetISR(result.LeaderEpoch, result.PartitionEpoch, result.ISR)
		case result.ErrorCode != kerr.IneligibleReplica.Code && result.ErrorCode != kerr.OperationNotAttempted.Code:
			visits = append(visits, visit{change: c, action: readOnly})
		case s.unanswered[c.Proposal]:
			visits = append(visits, visit{change: c, action: invalidate})
		default:
			c.partition.Withdraw(c.Proposal)
		}
	}
	if err != nil {
		err = fmt.Errorf("AlterPartition at controller %d: %w", controller, err)
	}
	return visits, err
}

func (s *Sender) request(
	ctx context.Context, controller int32, r *kmsg.AlterPartitionRequest,
) (*kmsg.AlterPartitionResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	switch {
	case controller == r.BrokerID:
		r.Version = r.MaxVersion()
		return s.config.Local(ctx, r), nil
	case controller < 0 || s.suspected(controller):
		return nil, errNoController
	}
	resp, err := s.config.Peers.Request(ctx, controller, r)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.AlterPartitionResponse), nil
}

// requestFor fills in the fields of every version.
func (s *Sender) requestFor(changes []change) *kmsg.AlterPartitionRequest {
	r := kmsg.NewPtrAlterPartitionRequest()
	r.BrokerID, r.BrokerEpoch = s.config.Replicas.NodeID(), s.config.BrokerEpoch()
	for _, c := range changes {
		if t := c.partition.Topic; len(r.Topics) == 0 || r.Topics[len(r.Topics)-1].Topic != t.Name {
			topic := kmsg.NewAlterPartitionRequestTopic()
			topic.Topic, topic.TopicID = t.Name, t.ID
			r.Topics = append(r.Topics, topic)
		}
		p := kmsg.NewAlterPartitionRequestTopicPartition()
		p.Partition, p.LeaderEpoch, p.PartitionEpoch, p.NewISR = c.partition.Index, c.LeaderEpoch, c.PartitionEpoch, c.ISR
		for _, id := range c.ISR {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = id, isr.Unknown
			if epoch, joins := c.Joining[id]; joins {
				member.BrokerEpoch = epoch
			}
			p.NewEpochISR = append(p.NewEpochISR, member)
		}
		topic := &r.Topics[len(r.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return r
}

// key names a partition in a response: by topic name before version 2, and by topic id from then on.
type key struct {
	name  string
	id    [16]byte
	index int32
}

func resultsOf(resp *kmsg.AlterPartitionResponse) map[key]*kmsg.AlterPartitionResponseTopicPartition {
	if resp == nil {
		return nil
	}
	results := map[key]*kmsg.AlterPartitionResponseTopicPartition{}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		k := key{id: t.TopidID}
		if k.id == [16]byte{} {
			k.name = t.Topic
		}
		for j := range t.Partitions {
			k.index = t.Partitions[j].Partition
			results[k] = &t.Partitions[j]
		}
	}
	return results
}
