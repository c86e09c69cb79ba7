package transfer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/internal/protocol"
	"gregor/log/logdir"
	"gregor/wire"
)

const (
	// roundTrip is what a request may take beyond the leader's wait.
	roundTrip = 500 * time.Millisecond
)

func prepareRemote(ctx context.Context, client cluster.Client, leader int32, partitions []logdir.TopicPartition) error {
	if len(partitions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, MaxWait+roundTrip)
	defer cancel()
	resp, err := client.Request(ctx, leader, newRequest(partitions))
	if err != nil {
		return fmt.Errorf("preparing the transfer of leadership: %w", err)
	}
	for _, t := range resp.(*kmsg.OffsetForLeaderEpochResponse).Topics {
		for _, p := range t.Partitions {
			switch p.ErrorCode {
			case kerr.RequestTimedOut.Code:
				return fmt.Errorf("%s-%d on broker %d: %w", t.Topic, p.Partition, leader, ErrBehind)
			case kerr.ClusterAuthorizationFailed.Code:
				return fmt.Errorf("broker %d denies the transfer of leadership; add this broker's user to super.users: %w",
					leader, kerr.ClusterAuthorizationFailed)
			}
		}
	}
	return nil
}

func newRequest(partitions []logdir.TopicPartition) *kmsg.OffsetForLeaderEpochRequest {
	byTopic := make(map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition)
	for _, id := range partitions {
		p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		p.Partition = id.Partition
		byTopic[id.Topic] = append(byTopic[id.Topic], p)
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.UnknownTags.Set(protocol.PrepareTag, []byte{0})
	for name, list := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: list})
	}
	return req
}

// Serve returns routes with their OffsetForLeaderEpoch extended to serve the requests of Prepare.
func Serve(catalog *replica.Catalog, routes []api.Route) []api.Route {
	routes = slices.Clone(routes)
	for i, route := range routes {
		if route.Key != kmsg.OffsetForLeaderEpoch {
			continue
		}
		routes[i].Handle = func(ctx context.Context, req api.Request) wire.Reply {
			r := req.Body.(*kmsg.OffsetForLeaderEpochRequest)
			switch {
			case !isPrepare(r):
				return route.Handle(ctx, req)
			case req.Check(api.ClusterAction, api.Cluster()) != nil:
				return wire.Reply{Body: wire.Message(denyPrepare(r))}
			}
			return handlePrepare(ctx, catalog, req, r)
		}
	}
	return routes
}

func isPrepare(r *kmsg.OffsetForLeaderEpochRequest) (found bool) {
	r.UnknownTags.Each(func(tag uint32, _ []byte) { found = found || tag == protocol.PrepareTag })
	return found
}

func denyPrepare(r *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range r.Topics {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			p := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			p.Partition, p.ErrorCode = asked.Partition, kerr.ClusterAuthorizationFailed.Code
			out.Partitions = append(out.Partitions, p)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// handlePrepare responds once the partitions are prepared. It lists only those that are not, with REQUEST_TIMED_OUT.
func handlePrepare(
	ctx context.Context, catalog *replica.Catalog, req api.Request, r *kmsg.OffsetForLeaderEpochRequest,
) wire.Reply {
	var partitions []*replica.Partition
	for _, t := range r.Topics {
		for _, asked := range t.Partitions {
			if p := led(catalog, logdir.TopicPartition{Topic: t.Topic, Partition: asked.Partition}); p != nil {
				partitions = append(partitions, p)
			}
		}
	}
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	waits := begin(partitions, func(p *replica.Partition) {
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != p.Topic.Name {
			resp.Topics = append(resp.Topics, kmsg.OffsetForLeaderEpochResponseTopic{Topic: p.Topic.Name})
		}
		behind := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
		behind.Partition, behind.ErrorCode = p.Index, kerr.RequestTimedOut.Code
		t := &resp.Topics[len(resp.Topics)-1]
		t.Partitions = append(t.Partitions, behind)
	})
	return syncbarrier.New(ctx, req, waits, MaxWait).Then(func() kmsg.Response { return resp })
}
