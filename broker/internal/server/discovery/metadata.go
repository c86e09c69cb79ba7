package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/turnaway"
	"gregor/internal/protocol"
)

// handleMetadata serves Metadata.
//
//   - In v0 an empty list asks for all topics. From v1, null does, and an empty list asks for none.
//   - A missing topic is created if auto.create.topics.enable and, from v4, the request allow it. The response waits
//     for that and names the leader, because some clients give up on LEADER_NOT_AVAILABLE.
//   - In v0, replicas that the client cannot reach are left out.
//   - From v12, topics can be requested by id.
//   - A topic that the client may not describe is left out of all topics, and otherwise denied whether or not it
//     exists.
//   - A broker that turns clients away does not name itself as a leader, and does not claim that a topic is missing.
//   - Such a broker, and one that is behind the controller, adds the topics and partitions that another broker knows.
func (h *Handlers) handleMetadata(ctx context.Context, req api.Request, r *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	if err := validate(r); err != nil {
		for i := range r.Topics {
			resp.Topics = append(resp.Topics, failedTopic(req, r, &r.Topics[i], err))
		}
		return resp
	}
	away := h.Gate.Diversion(req.Request)
	// This includes gregor's commands, which are not sent away. Brokers get its own view, or two could ask each other.
	outdated := h.Gate.MayBeOutdated() && !req.FromBroker
	var found []foundTopic
	for _, in := range distinctTopics(r) {
		t, err := h.findTopic(ctx, req, r, in, outdated)
		found = append(found, foundTopic{topic: t, requested: in, err: err})
	}
	asksOther := outdated
	if !outdated && h.Behind() && !req.FromBroker && (asksForAll(r) || len(found) > 0) {
		// The turn begins here so that it includes no creation of a topic, and a request that waits holds no response.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, otherBrokerWait)
		defer cancel()
		select {
		case h.turns <- struct{}{}:
			defer func() { <-h.turns }()
			asksOther = true
		case <-time.After(turnWait):
		}
	}
	if asksForAll(r) {
		found = h.visibleTopics(req)
	}

	// One snapshot serves the whole response, so that every leader is among its brokers. It is taken only now because
	// the creation of a topic takes time.
	live := h.Cluster.Snapshot()
	for _, s := range h.Listeners.Nodes(req.Conn, live) {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = s.ID, s.Host, s.Port, s.Rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	resp.ClusterID = &h.ClusterID
	resp.ControllerID = h.controller(req, live)
	resp.AuthorizedOperations = api.OperationsNotRequested
	if r.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = req.AuthorizedOperations(api.Cluster())
	}
	resp.Topics = make([]kmsg.MetadataResponseTopic, len(found))
	for i, f := range found {
		if f.err != nil {
			resp.Topics[i] = failedTopic(req, r, f.requested, f.err)
		} else {
			resp.Topics[i] = describeTopic(req, r, f.topic, live, away)
		}
	}
	if asksOther {
		h.updateFromOtherBroker(ctx, req, r, live, resp)
	}
	return resp
}

func asksForAll(r *kmsg.MetadataRequest) bool {
	return r.Topics == nil || (r.Version == 0 && len(r.Topics) == 0)
}

// foundTopic is a topic of a Metadata response, or the error for a requested one.
type foundTopic struct {
	topic     *replica.Topic
	requested *kmsg.MetadataRequestTopic // nil in a request for all topics
	err       error
}

// visibleTopics returns the topics for a client that asks for all.
func (h *Handlers) visibleTopics(req api.Request) []foundTopic {
	all := h.Catalog.All()
	found := make([]foundTopic, 0, len(all))
	for _, t := range all {
		if announced(t) && !hiddenFrom(req, t) && req.May(api.Describe, api.Topic(t.Name)) {
			found = append(found, foundTopic{topic: t})
		}
	}
	return found
}

// controller returns the controller that clients are told of. gregor's commands get no substitute for it.
func (h *Handlers) controller(req api.Request, live *cluster.Snapshot) int32 {
	isClient := req.Conn != nil && req.Conn.SoftwareName != protocol.SoftwareName
	if isClient && live.Controller >= 0 && !live.IsLive(live.Controller) {
		// A broker that has just joined knows the controller's id before its address. Sarama fails at once on an id
		// that is not among the brokers, so this broker takes the requests and forwards them.
		return live.Self
	}
	if live.Controller != live.Self || !h.Gate.MayBeOutdated() {
		return live.Controller
	}
	// A controller that turns clients away guesses its successor, because librdkafka would wait for a missing one
	// without asking again.
	for _, id := range live.IDs() {
		if id != live.Self && isClient {
			return id
		}
	}
	return -1
}

// validate rejects a request that has topic ids before v12, or a topic with neither name nor id.
func validate(r *kmsg.MetadataRequest) error {
	for i := range r.Topics {
		named, byID := r.Topics[i].Topic != nil, r.Topics[i].TopicID != [16]byte{}
		if !named && !byID || byID && r.Version < 12 {
			return kerr.InvalidRequest
		}
	}
	return nil
}

// distinctTopics returns the requested topics without repetitions. As in Kafka, names are ignored if there are any ids.
func distinctTopics(r *kmsg.MetadataRequest) (distinct []*kmsg.MetadataRequestTopic) {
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
		distinct = append(distinct, in)
	}
	return distinct
}

func failedTopic(
	req api.Request, r *kmsg.MetadataRequest, in *kmsg.MetadataRequestTopic, err error,
) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID = in.Topic, in.TopicID
	if in.Topic == nil && r.Version < 12 {
		out.Topic = new(string)
	}
	out.ErrorCode = kafkaerr.Code(err)
	out.Partitions = []kmsg.MetadataResponseTopicPartition{}
	if r.IncludeTopicAuthorizedOperations && in.Topic != nil && out.ErrorCode != kerr.TopicAuthorizationFailed.Code {
		out.AuthorizedOperations = req.AuthorizedOperations(api.Topic(*in.Topic))
	}
	return out
}

// findTopic returns a topic that was requested by name or id, which it may create.
func (h *Handlers) findTopic(
	ctx context.Context, req api.Request, r *kmsg.MetadataRequest, in *kmsg.MetadataRequestTopic, outdated bool,
) (*replica.Topic, error) {
	if in.TopicID != [16]byte{} {
		t := h.Catalog.ByID(in.TopicID)
		if outdated && !announced(t) {
			return nil, kerr.LeaderNotAvailable
		}
		if !announced(t) || hiddenFrom(req, t) {
			return nil, kerr.UnknownTopicID
		}
		if err := req.CheckTopicID(api.Describe, t.Name, t.ID); err != nil {
			return nil, err
		}
		return t, nil
	}
	if err := req.Check(api.Describe, api.Topic(*in.Topic)); err != nil {
		return nil, err
	}
	t := h.Catalog.ByName(*in.Topic)
	if outdated && !announced(t) {
		return nil, kerr.LeaderNotAvailable
	}
	if t == nil {
		if err := h.AutoCreate(ctx, req, *in.Topic, r.Version < 4 || r.AllowAutoTopicCreation); err != nil {
			return nil, err
		}
		t = h.Catalog.ByName(*in.Topic) // nil if it was deleted again meanwhile
	}
	if !announced(t) {
		return nil, kerr.UnknownTopicOrPartition
	}
	if hiddenFrom(req, t) {
		return nil, kerr.LeaderNotAvailable
	}
	return t, nil
}

// announced reports whether clients may be told of a topic, which may be nil.
func announced(t *replica.Topic) bool { return t != nil && len(t.Announced()) > 0 }

func hiddenFrom(req api.Request, t *replica.Topic) bool { return t.Hidden() && !seesHidden(req) }

// seesHidden exempts the broker that fills a hidden topic, and the command that deletes an unfinished one.
func seesHidden(req api.Request) bool {
	return req.FromBroker || req.Conn.SoftwareName == protocol.SoftwareName
}

// unreachable returns the error code for a partition whose leader has no endpoint on the client's listener.
func unreachable(version int16) int16 {
	if version < 6 {
		return kerr.LeaderNotAvailable.Code
	}
	return kerr.ListenerNotFound.Code
}

func describeTopic(
	req api.Request, r *kmsg.MetadataRequest, t *replica.Topic, live *cluster.Snapshot, away *turnaway.Diversion,
) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = &t.Name, t.ID, t.Internal
	out.AuthorizedOperations = api.OperationsNotRequested
	if r.IncludeTopicAuthorizedOperations {
		out.AuthorizedOperations = req.AuthorizedOperations(api.Topic(t.Name))
	}
	parts := t.Announced()
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(parts))
	for _, p := range parts {
		one := kmsg.NewMetadataResponseTopicPartition()
		s := p.Metadata(live)
		one.Partition, one.Leader, one.LeaderEpoch, one.ErrorCode = p.Index, s.Leader, s.Epoch, kafkaerr.Code(s.Err)
		one.Replicas, one.ISR, one.OfflineReplicas = s.Replicas, s.ISR, offlineFor(&s, live, req.Conn.Listener)
		if s.Err == nil && !live.Reachable(s.Leader, req.Conn.Listener) {
			one.Leader, one.ErrorCode = replica.NoLeader, unreachable(r.Version)
		}
		if away != nil && s.Leader == live.Self && !away.Keeps(p) {
			// The epoch stays, so that the guess cannot override newer metadata. Being offline marks it as a guess.
			if !slices.Contains(one.OfflineReplicas, live.Self) {
				one.OfflineReplicas = append(one.OfflineReplicas, live.Self)
			}
			if one.Leader = likelySuccessor(&s, live, req.Conn.Listener); one.Leader == replica.NoLeader {
				one.ErrorCode = kerr.LeaderNotAvailable.Code
			}
		}
		if r.Version == 0 {
			hideUnreachable(&one, live, req.Conn.Listener)
		}
		out.Partitions = append(out.Partitions, one)
	}
	return out
}

// likelySuccessor returns the replica that a controller elects in place of the leader, or NoLeader. If the guess is
// wrong, that broker says so. A client that is told of no leader waits instead, franz-go for five seconds.
func likelySuccessor(s *replica.PartitionMetadata, live *cluster.Snapshot, listener string) int32 {
	for _, id := range s.Replicas {
		if id != s.Leader && slices.Contains(s.ISR, id) && live.Reachable(id, listener) {
			return id
		}
	}
	return replica.NoLeader
}

// offlineFor returns the offline replicas for a client. As in Kafka, they include those that lack its listener.
func offlineFor(s *replica.PartitionMetadata, live *cluster.Snapshot, listener string) []int32 {
	offline := slices.Clip(s.Offline)
	for _, id := range s.Replicas {
		if !live.Reachable(id, listener) && !slices.Contains(offline, id) {
			offline = append(offline, id)
		}
	}
	return offline
}

// hideUnreachable leaves out the replicas that are not among the brokers of the response, as Kafka does for version 0.
// Clients of 0.8 and 0.9 look up every replica there, and some fail on one that is missing. Kafka also sets
// REPLICA_NOT_AVAILABLE, on which some clients stop using a partition that works.
func hideUnreachable(p *kmsg.MetadataResponseTopicPartition, live *cluster.Snapshot, listener string) {
	hidden := func(id int32) bool { return !live.Reachable(id, listener) }
	if !slices.ContainsFunc(p.Replicas, hidden) {
		return
	}
	p.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), hidden)
	p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), hidden)
}
