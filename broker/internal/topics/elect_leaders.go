package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
)

// ElectLeaders (key 43), versions 0 to 2, served by the controller only. A partition has one replica, which leads
// whenever it can, so there is nothing to elect.
//
//   - A partition with a leader gets ELECTION_NOT_NEEDED, or is left out if the request is for all topics.
//   - An offline partition gets PREFERRED_LEADER_NOT_AVAILABLE, or ELIGIBLE_LEADERS_NOT_AVAILABLE for an unclean
//     election.

// electUnclean is the election type that may lose records (KIP-460); 0 is the preferred leader.
const electUnclean = 1

func (a *Admin) handleElectLeaders(_ context.Context, _ api.Request, r *kmsg.ElectLeadersRequest) kmsg.Response {
	resp := kmsg.NewPtrElectLeadersResponse()
	resp.Topics = []kmsg.ElectLeadersResponseTopic{}
	if r.ElectionType != 0 && r.ElectionType != electUnclean {
		resp.ErrorCode = kerr.InvalidRequest.Code
	}
	add := func(topic string, results []kmsg.ElectLeadersResponseTopicPartition) {
		out := kmsg.NewElectLeadersResponseTopic()
		out.Topic, out.Partitions = topic, results
		resp.Topics = append(resp.Topics, out)
	}
	if err := a.control.RequireActive(); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	if r.Topics == nil && resp.ErrorCode == 0 {
		for _, t := range a.catalog.All() {
			add(t.Name, a.electAll(t, r.ElectionType))
		}
		return resp
	}
	for i := range r.Topics {
		in := &r.Topics[i]
		var results []kmsg.ElectLeadersResponseTopicPartition
		for _, n := range in.Partitions {
			results = append(results, electionResult(n, a.elect(in.Topic, n, r.ElectionType)))
		}
		add(in.Topic, results)
	}
	return resp
}

// electAll returns the results for one topic of a request for all topics.
func (a *Admin) electAll(t *replica.Topic, kind int8) (results []kmsg.ElectLeadersResponseTopicPartition) {
	for _, p := range t.Partitions() {
		if err := a.electPartition(p, kind); kafkaerr.Code(err) != kerr.ElectionNotNeeded.Code {
			results = append(results, electionResult(p.Index, err))
		}
	}
	return results
}

func electionResult(n int32, err error) kmsg.ElectLeadersResponseTopicPartition {
	out := kmsg.NewElectLeadersResponseTopicPartition()
	out.Partition, out.ErrorCode, out.ErrorMessage = n, kafkaerr.Code(err), kafkaerr.Message(err)
	return out
}

func (a *Admin) elect(name string, n int32, kind int8) error {
	if kind != 0 && kind != electUnclean {
		return kafkaerr.New(kerr.InvalidRequest, "Unknown election type %d", kind)
	}
	t := a.catalog.ByName(name)
	if t == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "No such topic as %s", name)
	}
	p := t.Partition(n)
	if p == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", name, n)
	}
	return a.electPartition(p, kind)
}

func (a *Admin) electPartition(p *replica.Partition, kind int8) error {
	led := p.Metadata(a.cluster.Snapshot()).Leader != replica.NoLeader
	switch {
	case led && (!p.Leadership().IsLeader || p.Log.Err() == nil):
		return kafkaerr.New(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	case kind == electUnclean:
		return kerr.EligibleLeadersNotAvailable
	}
	return kerr.PreferredLeaderNotAvailable
}
