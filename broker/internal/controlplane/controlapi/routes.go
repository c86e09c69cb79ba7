package controlapi

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// maxPartition limits partition numbers in requests, because a topic's partitions are held in one slice.
const maxPartition = 100_000

type handler struct {
	nodeID   int32
	replicas *replica.Manager
	fence    *Fence
	logger   *slog.Logger

	// Without an authorizer anyone may send these requests, so they must not be able to flood the log.
	rejections, strays loglimit.Limiter
}

// Routes returns the requests of this package.
func Routes(replicas *replica.Manager, fence *Fence, logger *slog.Logger) []api.Route {
	h := &handler{nodeID: replicas.NodeID(), replicas: replicas, fence: fence, logger: logger}
	return []api.Route{
		{Key: kmsg.LeaderAndISR, MaxVersion: 7, Handle: respondOrClose(fence, h.handleLeaderAndISR)},
		{Key: kmsg.StopReplica, MaxVersion: 4, Handle: respondOrClose(fence, h.handleStopReplica)},
		{Key: kmsg.UpdateMetadata, MaxVersion: 8, Handle: respondOrClose(fence, h.handleUpdateMetadata)},
	}
}

// respondOrClose closes the connection if a request cannot be applied yet because ZooKeeper does not answer, or is meant
// for another broker. That makes controllers repeat it. They, Kafka's too, would take any response as final.
func respondOrClose[R kmsg.Request](
	fence *Fence, handle func(context.Context, api.Request, R) (kmsg.Response, error),
) api.Handler {
	return func(ctx context.Context, req api.Request) wire.Reply {
		defer fence.beginRequest()()
		resp, err := handle(ctx, req, req.Body.(R))
		if err != nil {
			return wire.Reply{Close: fmt.Sprintf("control request cannot be applied yet: %v", err)}
		}
		return wire.Reply{Body: wire.Message(resp)}
	}
}

// admit passes a request through the fence. The caller holds the locks of the request's topics.
func (h *handler) admit(request string, controllerID, controllerEpoch int32, brokerEpoch int64) error {
	err := h.fence.admit(controllerEpoch, brokerEpoch)
	if err != nil && h.rejections.Allow() {
		h.logger.Warn("control request is rejected", "request", request, "controller", controllerID, "error", err)
	}
	return err
}

// updates groups the partitions of a request by topic.
type updates struct {
	lead  bool
	list  []replica.Update
	index map[string]int // into list
}

func (u *updates) add(name string, id [16]byte, partition int32, state replica.PartitionUpdate) {
	i, ok := u.index[name]
	if !ok {
		if u.index == nil {
			u.index = map[string]int{}
		}
		i = len(u.list)
		u.index[name] = i
		u.list = append(u.list, replica.Update{
			Name: name, ID: id, Lead: u.lead, Partitions: map[int32]replica.PartitionUpdate{},
		})
	}
	u.list[i].Partitions[partition] = state
}
