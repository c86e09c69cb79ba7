package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/wire"
)

// All operations on a topic and on the cluster, as bits of their codes (KIP-430): without an authorizer everything is allowed.
const (
	allTopicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	allClusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
)

func (b *Broker) handleMetadata(ctx context.Context, req api.Request, r *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	if err := metadataRefusal(r); err != nil {
		for i := range r.Topics {
			resp.Topics = append(resp.Topics, failedTopic(r, &r.Topics[i], err))
		}
		return resp
	}
	for _, s := range b.brokersFor(req.Conn) {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = s.id, s.host, s.port, s.rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	resp.ClusterID = &b.clusterID
	resp.ControllerID = b.cluster.Snapshot().Controller
	resp.AuthorizedOperations = api.OperationsNotRequested
	if r.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = allClusterOperations
	}
	if r.Topics == nil || r.Version == 0 && len(r.Topics) == 0 {
		for _, t := range b.catalog.All() {
			resp.Topics = append(resp.Topics, b.describeTopic(t, r, req.Conn))
		}
		return resp
	}
	resp.Topics = make([]kmsg.MetadataResponseTopic, 0, len(r.Topics))
	for _, in := range askedOnce(r) {
		resp.Topics = append(resp.Topics, b.metadataTopic(ctx, req.Conn, r, in))
	}
	return resp
}

// metadataRefusal says why a request is refused as a whole: ids before v12, or nothing to look for.
func metadataRefusal(r *kmsg.MetadataRequest) error {
	for i := range r.Topics {
		named, byID := r.Topics[i].Topic != nil, r.Topics[i].TopicID != [16]byte{}
		if !named && !byID || byID && r.Version < 12 {
			return kerr.InvalidRequest
		}
	}
	return nil
}

// askedOnce are the topics of a request, each once. As in Kafka only those that are asked for by id count when there are any.
func askedOnce(r *kmsg.MetadataRequest) (once []*kmsg.MetadataRequestTopic) {
	byID := slices.ContainsFunc(r.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} })
	names, ids := map[string]bool{}, map[[16]byte]bool{}
	for i := range r.Topics {
		in := &r.Topics[i]
		switch {
		case byID && (in.TopicID == [16]byte{} || ids[in.TopicID]), !byID && names[*in.Topic]:
			continue
		case byID:
			ids[in.TopicID] = true
		default:
			names[*in.Topic] = true
		}
		once = append(once, in)
	}
	return once
}

// failedTopic is the answer for a topic that is not described.
func failedTopic(r *kmsg.MetadataRequest, in *kmsg.MetadataRequestTopic, err error) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID = in.Topic, in.TopicID
	if in.Topic == nil && r.Version < 12 {
		out.Topic = new(string)
	}
	out.ErrorCode = kafkaerr.Code(err)
	out.Partitions = []kmsg.MetadataResponseTopicPartition{}
	if r.IncludeTopicAuthorizedOperations && in.Topic != nil {
		out.AuthorizedOperations = allTopicOperations
	}
	return out
}

// metadataTopic answers for one topic that was asked for by name or id.
func (b *Broker) metadataTopic(ctx context.Context, conn *wire.ConnInfo, r *kmsg.MetadataRequest, in *kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	failure := func(err error) kmsg.MetadataResponseTopic { return failedTopic(r, in, err) }
	if in.TopicID != [16]byte{} {
		if t := b.catalog.ByID(in.TopicID); t != nil {
			return b.describeTopic(t, r, conn)
		}
		return failure(kerr.UnknownTopicID)
	}
	t := b.catalog.ByName(*in.Topic)
	if t == nil {
		if err := b.autoCreate(ctx, *in.Topic, r.Version < 4 || r.AllowAutoTopicCreation); err != nil {
			return failure(err)
		}
		if t = b.catalog.ByName(*in.Topic); t == nil {
			return failure(kerr.UnknownTopicOrPartition) // deleted again meanwhile
		}
	}
	return b.describeTopic(t, r, conn)
}

// unreachable is the code of a partition whose leader has no listener of the name that the client came in on.
func unreachable(version int16) int16 {
	if version < 6 {
		return kerr.LeaderNotAvailable.Code
	}
	return kerr.ListenerNotFound.Code
}

func (b *Broker) describeTopic(t *replica.Topic, r *kmsg.MetadataRequest, conn *wire.ConnInfo) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = &t.Name, t.ID, t.Internal
	out.AuthorizedOperations = api.OperationsNotRequested
	if r.IncludeTopicAuthorizedOperations {
		out.AuthorizedOperations = allTopicOperations
	}
	parts, v := t.Partitions(), b.cluster.Snapshot()
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(parts))
	for _, p := range parts {
		one := kmsg.NewMetadataResponseTopicPartition()
		s := p.Metadata(v)
		one.Partition, one.Leader, one.LeaderEpoch, one.ErrorCode = p.Index, s.Leader, s.Epoch, kafkaerr.Code(s.Err)
		one.Replicas, one.ISR, one.OfflineReplicas = s.Replicas, s.ISR, s.Offline
		if s.Err == nil && !v.Reachable(s.Leader, conn.Listener) {
			one.Leader, one.ErrorCode = replica.NoLeader, unreachable(r.Version)
		}
		out.Partitions = append(out.Partitions, one)
	}
	return out
}
