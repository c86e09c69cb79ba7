package groupcoord

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

func (c *Coordinator) handleDelete(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.DeleteGroupsRequest)
	d := &pendingDeleteGroups{wake: req.Wake, by: req.Sender()}
	for _, id := range api.Distinct(r.Groups) {
		one := &deleteResult{deletion: d, group: id}
		d.results = append(d.results, one)
		d.left.Add(1)
		p, err := findAuthorized(req, api.Delete, id, c.FindForWrite)
		if err != nil {
			one.receive(group.Reply{Err: err})
			continue
		}
		if d.deadline.IsZero() {
			d.deadline = p.Deadline(time.Now())
		}
		p.Event(id, func(m *machine, at group.Instant) group.Effects { return m.delete(at, one) })
	}
	return api.Await(d)
}

// pendingDeleteGroups is a DeleteGroups that waits for its tombstones to be committed.
type pendingDeleteGroups struct {
	wake     func()
	by       slog.Attr
	deadline time.Time
	results  []*deleteResult
	left     atomic.Int32 // groups without a result
}

// deleteResult receives the result of one group.
type deleteResult struct {
	deletion *pendingDeleteGroups
	group    string
	reply    atomic.Pointer[group.Reply]
}

func (d *deleteResult) sender() slog.Attr { return d.deletion.by }

func (d *deleteResult) receive(r group.Reply) {
	d.reply.Store(&r)
	if d.deletion.left.Add(-1) == 0 {
		d.deletion.wake()
	}
}

// Poll implements wire.Pending.
func (d *pendingDeleteGroups) Poll(now time.Time) (wire.Reply, bool) {
	if d.left.Load() > 0 && !coordinator.Expired(d.deadline, now) {
		return wire.Reply{}, false
	}
	resp := kmsg.NewPtrDeleteGroupsResponse()
	for _, result := range d.results {
		one := kmsg.NewDeleteGroupsResponseGroup()
		one.Group = result.group
		if r := result.reply.Load(); r == nil {
			one.ErrorCode = kerr.CoordinatorNotAvailable.Code
		} else if r.Err != nil {
			one.ErrorCode = r.Err.Code
		}
		resp.Groups = append(resp.Groups, one)
	}
	return wire.Reply{Body: wire.Message(resp)}, true
}

// Deadline implements wire.Pending.
func (d *pendingDeleteGroups) Deadline() time.Time { return d.deadline }

// Cancel implements wire.Pending.
func (d *pendingDeleteGroups) Cancel() {}
