package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
)

const (
	// otherBrokerWait bounds the request of askOtherBroker, including the wait for a turn.
	otherBrokerWait = time.Second
	// maxAskingBehind is how many requests to a broker that is behind ask another one at a time. A large change of
	// leaders makes all brokers slow and all clients ask, and must not send them all to the controller.
	maxAskingBehind = 16
	// turnWait is how long further requests wait for a turn. It leaves time for the response, because a request that
	// times out costs a connection.
	turnWait = otherBrokerWait / 2
)

// updateFromOtherBroker adds what a working broker knows to the response of one that may lack the controller's changes.
func (h *Handlers) updateFromOtherBroker(
	ctx context.Context, req api.Request, r *kmsg.MetadataRequest, live *cluster.Snapshot, resp *kmsg.MetadataResponse,
) {
	question := kmsg.NewPtrMetadataRequest()
	described := map[string]int{} // indexes into resp.Topics
	for i, t := range resp.Topics {
		// The client may describe these topics. The question creates none.
		if len(t.Partitions) > 0 || t.ErrorCode == kerr.UnknownTopicOrPartition.Code || onlyCreationDenied(req, &t) {
			question.Topics = append(question.Topics, kmsg.MetadataRequestTopic{Topic: t.Topic})
			described[*t.Topic] = i
		}
	}
	if asksForAll(r) {
		question.Topics = nil
	} else if len(described) == 0 {
		return
	}
	for _, theirs := range h.askOtherBroker(ctx, live, question) {
		if theirs.Topic == nil || len(theirs.Partitions) == 0 {
			continue
		}
		switch i, listed := described[*theirs.Topic]; {
		case !listed && req.May(api.Describe, api.Topic(*theirs.Topic)):
			resp.Topics = append(resp.Topics, unknownHere(req, r, live, theirs))
		case listed && len(resp.Topics[i].Partitions) == 0:
			resp.Topics[i] = unknownHere(req, r, live, theirs)
		case listed:
			updatePartitions(req, r, live, &resp.Topics[i], theirs)
		}
	}
}

// onlyCreationDenied reports whether t was requested by name and is missing here, and the client may describe it but
// not create it.
func onlyCreationDenied(req api.Request, t *kmsg.MetadataResponseTopic) bool {
	return t.ErrorCode == kerr.TopicAuthorizationFailed.Code && t.TopicID == [16]byte{} &&
		req.May(api.Describe, api.Topic(*t.Topic))
}

// unknownHere describes a topic that only the other broker knows. That broker shows its hidden topics to this one, so
// most clients are only told to ask again.
func unknownHere(
	req api.Request, r *kmsg.MetadataRequest, live *cluster.Snapshot, theirs kmsg.MetadataResponseTopic,
) kmsg.MetadataResponseTopic {
	name := kmsg.MetadataRequestTopic{Topic: theirs.Topic, TopicID: theirs.TopicID}
	out := failedTopic(req, r, &name, kerr.LeaderNotAvailable)
	out.IsInternal = theirs.IsInternal
	if seesHidden(req) {
		out.ErrorCode = theirs.ErrorCode
		updatePartitions(req, r, live, &out, theirs)
	}
	return out
}

// askOtherBroker returns no topics if no other broker answers in time.
func (h *Handlers) askOtherBroker(
	ctx context.Context, live *cluster.Snapshot, question *kmsg.MetadataRequest,
) []kmsg.MetadataResponseTopic {
	ids := append([]int32{live.Controller}, live.IDs()...) // the controller is the first to show a change
	other := slices.IndexFunc(ids, func(id int32) bool { return id != live.Self && live.IsLive(id) && h.Fit(id) })
	if other < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, otherBrokerWait)
	defer cancel()
	resp, err := h.Peers.Request(ctx, ids[other], question)
	if err != nil {
		return nil
	}
	return resp.(*kmsg.MetadataResponse).Topics
}

// updatePartitions takes later leaders and added partitions from another broker's description of a topic. A client that
// is told of no leader waits before it asks again, franz-go for five seconds.
func updatePartitions(
	req api.Request, r *kmsg.MetadataRequest, live *cluster.Snapshot,
	ours *kmsg.MetadataResponseTopic, theirs kmsg.MetadataResponseTopic,
) {
	slices.SortFunc(theirs.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
		return int(a.Partition - b.Partition) // Kafka lists them in any order
	})
	for _, p := range theirs.Partitions {
		served := p.Leader != live.Self && live.Reachable(p.Leader, req.Conn.Listener)
		switch index := int(p.Partition); {
		case index == len(ours.Partitions):
			if !served {
				p.Leader, p.ErrorCode = replica.NoLeader, kerr.LeaderNotAvailable.Code
			}
			if r.Version == 0 {
				hideUnreachable(&p, live, req.Conn.Listener)
			}
			ours.Partitions = append(ours.Partitions, p)
		case index >= 0 && index < len(ours.Partitions) && served:
			if own := &ours.Partitions[index]; own.Partition == p.Partition && p.LeaderEpoch > own.LeaderEpoch {
				own.ErrorCode, own.Leader, own.LeaderEpoch = p.ErrorCode, p.Leader, p.LeaderEpoch
			}
		}
	}
}
