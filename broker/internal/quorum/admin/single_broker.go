package admin

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/quorum/roster"
)

// SingleBrokerRoute returns the route of DescribeQuorum for a broker that keeps its metadata in a local file. It is the
// leader and the only voter. It has no elections, no log and no endpoint for other voters, so the epoch and the offsets
// are 0. An elected leader never has that epoch, which is how gregor's commands tell that there is no quorum.
func SingleBrokerRoute(nodeID int32, now func() time.Time) api.Route {
	var self roster.MemberStatus
	self.Node, self.Voter = nodeID, true
	status := func(context.Context) (roster.Status, error) {
		return roster.Status{Leader: nodeID, Members: []roster.MemberStatus{self}}, nil
	}
	h := &Handlers{Now: now}
	handle := func(ctx context.Context, req api.Request, r *kmsg.DescribeQuorumRequest) kmsg.Response {
		return h.describeQuorum(ctx, req, r, status)
	}
	return api.Route{Key: kmsg.DescribeQuorum, MaxVersion: 2, Handle: api.Respond(handle)}
}
