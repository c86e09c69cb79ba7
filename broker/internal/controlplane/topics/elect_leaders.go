package topics

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/log/logdir"
)

// ElectLeaders (key 43), versions 0 to 2, served by the controller only.
//
//   - A partition that needs no election gets ELECTION_NOT_NEEDED, or is left out if the request is for all topics.
//   - One that no replica can take over gets PREFERRED_LEADER_NOT_AVAILABLE, or ELIGIBLE_LEADERS_NOT_AVAILABLE for an
//     unclean election.
//   - An error of the whole request is repeated for each partition, because v0 has no other place for it.
//   - A tagged field of our own names the leader of an unclean election. The response repeats it, so that a request
//     without partitions shows whether the controller knows the field.

// electUnclean is the election type that may lose records (KIP-460); 0 is the preferred leader.
const electUnclean = 1

func (a *Admin) handleElectLeaders(ctx context.Context, req api.Request, r *kmsg.ElectLeadersRequest) kmsg.Response {
	ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
	defer cancel()
	asked, err := r.Topics, req.Check(api.Alter, api.Cluster())
	if asked == nil && err == nil {
		asked = a.allPartitions()
	}
	var partitions []logdir.TopicPartition
	for i := range asked {
		for _, n := range asked[i].Partitions {
			partitions = append(partitions, logdir.TopicPartition{Topic: asked[i].Topic, Partition: n})
		}
	}
	resp, leader := kmsg.NewPtrElectLeadersResponse(), int32(election.NoLeader)
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == protocol.LeaderTag && len(value) == 4 {
			leader = int32(binary.BigEndian.Uint32(value))
			resp.UnknownTags.Set(protocol.LeaderTag, slices.Clone(value))
		}
	})
	var errs map[logdir.TopicPartition]error
	if err == nil {
		errs, err = a.elect(ctx, r.ElectionType, leader, api.Distinct(partitions))
	}
	if r.ElectionType == electUnclean {
		a.auditElections(req, errs)
	}

	resp.ErrorCode, resp.Topics = kafkaerr.Code(err), []kmsg.ElectLeadersResponseTopic{}
	for i := range asked {
		out := kmsg.NewElectLeadersResponseTopic()
		out.Topic = asked[i].Topic
		for _, n := range asked[i].Partitions {
			result := cmp.Or(err, errs[logdir.TopicPartition{Topic: out.Topic, Partition: n}])
			if r.Topics != nil || !errors.Is(result, kerr.ElectionNotNeeded) {
				out.Partitions = append(out.Partitions, electionResult(n, result))
			}
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (a *Admin) auditElections(req api.Request, results map[logdir.TopicPartition]error) {
	for id, err := range results {
		if err == nil {
			a.audit.Repair(req.Sender(), "elect", nil,
				"kind", problem.OfflinePartitions.Name, "topic", id.Topic, "partition", id.Partition)
		}
	}
}

func (a *Admin) allPartitions() (all []kmsg.ElectLeadersRequestTopic) {
	for _, t := range a.catalog.All() {
		topic := kmsg.ElectLeadersRequestTopic{Topic: t.Name}
		for _, p := range t.Partitions() {
			topic.Partitions = append(topic.Partitions, p.Index)
		}
		all = append(all, topic)
	}
	return all
}

func electionResult(n int32, err error) kmsg.ElectLeadersResponseTopicPartition {
	out := kmsg.NewElectLeadersResponseTopicPartition()
	out.Partition, out.ErrorCode, out.ErrorMessage = n, kafkaerr.Code(err), kafkaerr.Message(err)
	return out
}

// elect returns the result of each partition, or an error for all.
func (a *Admin) elect(
	ctx context.Context, kind int8, leader int32, partitions []logdir.TopicPartition,
) (map[logdir.TopicPartition]error, error) {
	if err := a.control.RequireActive(); err != nil {
		return nil, err
	}
	if kind != 0 && kind != electUnclean {
		return nil, kafkaerr.New(kerr.InvalidRequest, "Unknown election type %d", kind)
	}
	results := make(map[logdir.TopicPartition]error, len(partitions))
	var known []logdir.TopicPartition
	for _, id := range partitions {
		switch t := a.catalog.ByName(id.Topic); {
		case t == nil:
			results[id] = kafkaerr.New(kerr.UnknownTopicOrPartition, "No such topic as %s", id.Topic)
		case t.Partition(id.Partition) == nil:
			results[id] = kafkaerr.New(kerr.UnknownTopicOrPartition, "No such partition as %s", id)
		case a.assigner == nil:
			results[id] = a.electAlone(t.Partition(id.Partition), kind)
		default:
			known = append(known, id)
		}
	}
	if len(known) == 0 {
		return results, nil
	}
	var errs []error
	var err error
	if kind == electUnclean && leader != election.NoLeader {
		errs, err = a.assigner.ElectUnclean(ctx, leader, known)
	} else {
		errs, err = a.assigner.Elect(ctx, kind == electUnclean, known)
	}
	for i := range errs {
		results[known[i]] = errs[i]
	}
	return results, err
}

// electAlone responds for a broker without a cluster, whose only replica leads whenever it can.
func (a *Admin) electAlone(p *replica.Partition, kind int8) error {
	led := p.Metadata(a.cluster.Snapshot()).Leader != replica.NoLeader
	switch {
	case led && (!p.Leadership().IsLeader || p.Log.Err() == nil):
		return election.NotNeeded()
	case kind == electUnclean:
		return kerr.EligibleLeadersNotAvailable
	}
	return kerr.PreferredLeaderNotAvailable
}
