package admin

import (
	"context"
	"encoding/base64"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/quorum/roster"
)

// metadataTopic is the name of KRaft's log. Tools ask for its partition 0.
const metadataTopic = "__cluster_metadata"

type (
	partition    = kmsg.DescribeQuorumResponseTopicPartition
	replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
)

// handleDescribeQuorum describes the raft log in KRaft's terms (KIP-595, KIP-836, KIP-853): the term is the leader
// epoch, nonvoters are observers, and since raft counts entries from 1, an index is an end offset.
func (h *Handlers) handleDescribeQuorum(ctx context.Context, req api.Request, r *kmsg.DescribeQuorumRequest) kmsg.Response {
	return h.describeQuorum(ctx, req, r, h.Roster.Describe)
}

func (h *Handlers) describeQuorum(
	ctx context.Context, req api.Request, r *kmsg.DescribeQuorumRequest,
	readStatus func(context.Context) (roster.Status, error),
) kmsg.Response {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		return failure(err)
	}
	resp := kmsg.NewPtrDescribeQuorumResponse()
	resp.ErrorMessage = new("") // Kafka does not send null here
	if !asksForMetadataLog(r) {
		resp.Topics = unknownPartitions(r)
		return resp
	}
	status, err := readStatus(ctx)
	if err != nil {
		return failure(err)
	}
	resp.Topics = []kmsg.DescribeQuorumResponseTopic{
		{Topic: metadataTopic, Partitions: []partition{describeLog(status, h.Now())}},
	}
	resp.Nodes = h.describeNodes(status)
	return resp
}

func failure(err error) kmsg.Response {
	return &kmsg.DescribeQuorumResponse{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
}

func asksForMetadataLog(r *kmsg.DescribeQuorumRequest) bool {
	return len(r.Topics) == 1 && r.Topics[0].Topic == metadataTopic &&
		len(r.Topics[0].Partitions) == 1 && r.Topics[0].Partitions[0].Partition == 0
}

// unknownPartitions rejects all partitions of a request, as Kafka does even if the metadata log is among them.
func unknownPartitions(r *kmsg.DescribeQuorumRequest) (topics []kmsg.DescribeQuorumResponseTopic) {
	err := kafkaerr.UnknownTopic()
	unknown := partition{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
	seen := api.SeenPartitions{}
	for _, t := range r.Topics {
		indexes := make([]int32, len(t.Partitions))
		for i, p := range t.Partitions {
			indexes[i] = p.Partition
		}
		topic := kmsg.DescribeQuorumResponseTopic{Topic: t.Topic}
		for _, unknown.Partition = range seen.Unseen(t.Topic, indexes) {
			topic.Partitions = append(topic.Partitions, unknown)
		}
		topics = append(topics, topic)
	}
	return topics
}

// describeLog lists the members also without a leader, unlike Kafka, so that an operator sees which nodes to start.
func describeLog(s roster.Status, now time.Time) partition {
	p := partition{
		ErrorMessage: new(""), LeaderID: s.Leader, LeaderEpoch: int32(min(s.Term, math.MaxInt32)),
		HighWatermark: int64(s.CommitIndex),
	}
	if err := checkLeader(s, kerr.NotLeaderForPartition); err != nil {
		p.ErrorCode, p.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	for _, m := range s.Members {
		state := replicaState{
			ReplicaID: m.Node, ReplicaDirectoryID: directoryID(m.Directory),
			LogEndOffset: -1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1,
		}
		if s.Leader >= 0 && m.Silence >= 0 {
			state.LogEndOffset, state.LastFetchTimestamp = int64(m.MatchIndex), now.Add(-m.Silence).UnixMilli()
		}
		if s.Leader >= 0 && m.Lag >= 0 {
			state.LastCaughtUpTimestamp = now.Add(-m.Lag).UnixMilli()
		}
		if m.Voter {
			p.CurrentVoters = append(p.CurrentVoters, state)
		} else {
			p.Observers = append(p.Observers, state)
		}
	}
	return p
}

// checkLeader returns an error with the given code if the quorum has no leader.
func checkLeader(s roster.Status, code *kerr.Error) error {
	if s.Leader >= 0 {
		return nil
	}
	var voters []string
	for _, m := range s.Members {
		if m.Voter {
			voters = append(voters, m.Address)
		}
	}
	return kafkaerr.New(code, "The quorum has no leader; %d of its voters (%s) must run and reach each other.",
		len(voters)/2+1, strings.Join(voters, ", "))
}

// directoryID returns zeros, which stand for an unknown directory, if text is not a UUID.
func directoryID(text string) (id [16]byte) {
	if raw, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(raw) == len(id) {
		copy(id[:], raw)
	}
	return id
}

func (h *Handlers) describeNodes(s roster.Status) (nodes []kmsg.DescribeQuorumResponseNode) {
	for _, m := range s.Members {
		host, portText, _ := net.SplitHostPort(m.Address)
		if port, err := strconv.ParseUint(portText, 10, 16); err == nil {
			nodes = append(nodes, kmsg.DescribeQuorumResponseNode{
				NodeID:    m.Node,
				Listeners: []kmsg.DescribeQuorumResponseNodeListener{{Name: h.Listener, Host: host, Port: uint16(port)}},
			})
		}
	}
	return nodes
}
