package groupcoord

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// JoinGroup, SyncGroup, Heartbeat and LeaveGroup make up the classic group protocol.

func (c *Coordinator) handleJoinGroup(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.JoinGroupRequest)
	find := c.findForMember
	if r.InstanceID != nil && r.MemberID == "" { // a static member that replaces its predecessor is stored at once
		find = c.findForChange
	}
	member := r.MemberID
	reject := func(err *kerr.Error) kmsg.Response {
		resp := kmsg.NewPtrJoinGroupResponse()
		resp.ErrorCode, resp.Generation, resp.MemberID = err.Code, -1, member
		return resp
	}
	p, err := findAuthorized(req, api.Read, r.Group, find)
	if err == kerr.GroupAuthorizationFailed {
		member = ""
	}
	caller := group.Caller{ClientID: req.ClientID, Host: callerHost(req.Conn), Unique: newUUID()}
	if err == nil && !isStorable(caller, r) {
		err = kerr.InvalidRequest
	}
	if err != nil {
		return wire.Reply{Body: wire.Message(reject(err))}
	}
	c.leaveOnDisconnect(ctx, departure{r.Group, joiningID(caller, r), r.InstanceID}, leaveClassic)
	a := newPendingResponse(req, p, r.Group, reject)
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects { return m.join(at, a, caller, r) })
	return api.Await(a)
}

// isStorable reports whether records can hold the strings of a join. A new member id begins with the instance id or the
// client id.
func isStorable(c group.Caller, r *kmsg.JoinGroupRequest) bool {
	prefix := len(c.ClientID)
	if r.InstanceID != nil {
		prefix = max(prefix, len(*r.InstanceID))
	}
	longest := max(prefix+len("-")+len(c.Unique), len(r.MemberID), len(r.ProtocolType))
	for _, p := range r.Protocols {
		longest = max(longest, len(p.Name))
	}
	return longest <= grouprecord.MaxNameLength
}

func (c *Coordinator) handleSyncGroup(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.SyncGroupRequest)
	p, err := findAuthorized(req, api.Read, r.Group, c.findForMember)
	if err != nil {
		return wire.Reply{Body: wire.Message(rejectSync(err))}
	}
	c.leaveOnDisconnect(ctx, departure{r.Group, r.MemberID, r.InstanceID}, leaveClassic)
	a := newPendingResponse(req, p, r.Group, rejectSync)
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		e := m.sync(at, a, r)
		m.notePrincipal(r.MemberID, req.Principal)
		return e
	})
	return api.Await(a)
}

func rejectSync(err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ErrorCode = err.Code
	return resp
}

func (c *Coordinator) handleHeartbeat(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.HeartbeatRequest)
	p, err := findAuthorized(req, api.Read, r.Group, c.findForMember)
	if err != nil {
		return wire.Reply{Body: wire.Message(rejectHeartbeat(err))}
	}
	c.leaveOnDisconnect(ctx, departure{r.Group, r.MemberID, r.InstanceID}, leaveClassic)
	a := newPendingResponse(req, p, r.Group, rejectHeartbeat)
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		e := m.heartbeat(at, a, r)
		m.notePrincipal(r.MemberID, req.Principal)
		return e
	})
	return api.Await(a)
}

// rejectHeartbeat reports no error while the group is loading: its members are alive and need not do anything.
func rejectHeartbeat(err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrHeartbeatResponse()
	if err != kerr.CoordinatorLoadInProgress {
		resp.ErrorCode = err.Code
	}
	return resp
}

func (c *Coordinator) handleLeaveGroup(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.LeaveGroupRequest)
	p, err := findAuthorized(req, api.Read, r.Group, c.findForMember)
	if err != nil {
		return wire.Reply{Body: wire.Message(rejectLeave(err))}
	}
	a := newPendingResponse(req, p, r.Group, rejectLeave)
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects { return m.leave(at, a, r) })
	return api.Await(a)
}

func rejectLeave(err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrLeaveGroupResponse()
	resp.ErrorCode = err.Code
	return resp
}

// findForMember is like Find, but rejects a group id that no record can hold, and the empty one, which is valid only
// for offsets.
func (c *Coordinator) findForMember(id string) (*shard, *kerr.Error) {
	if id == "" || len(id) > grouprecord.MaxNameLength {
		return nil, kerr.InvalidGroupID
	}
	return c.Find(id)
}

// findForChange is findForMember for a request that writes.
func (c *Coordinator) findForChange(id string) (*shard, *kerr.Error) {
	if id == "" {
		return nil, kerr.InvalidGroupID
	}
	return c.findForCommit(id)
}

// findForCommit is like FindForWrite, but rejects a group id that no record can hold. Its length would wrap around in
// the key, which would then be read as that of another group.
func (c *Coordinator) findForCommit(id string) (*shard, *kerr.Error) {
	if len(id) > grouprecord.MaxNameLength {
		return nil, kerr.InvalidGroupID
	}
	return c.FindForWrite(id)
}

// callerHost returns the client's address as Kafka shows it.
func callerHost(conn *wire.ConnInfo) string {
	if conn.Remote == nil {
		return "/"
	}
	host, _, err := net.SplitHostPort(conn.Remote.String())
	if err != nil {
		return "/" + conn.Remote.String()
	}
	return "/" + host
}

// newUUID returns a random UUID (version 4) in Java's format, for member ids.
func newUUID() string {
	var b [16]byte
	rand.Read(b[:]) //nolint:errcheck // it never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// pendingResponse is a member's request that waits for the group's response.
//
// It may wait for other members for as long as the group's timers allow. But it gives up if the partition does not
// commit its records within the commit timeout, because no rebalance can complete then.
type pendingResponse struct {
	wake  func()
	p     *shard
	group string
	resp  atomic.Pointer[kmsg.Response]

	reject   func(*kerr.Error) kmsg.Response // makes the response for an error
	deadline time.Time                       // by when the records below end must be committed
	end      int64
}

func newPendingResponse(
	req api.Request, p *shard, group string, reject func(*kerr.Error) kmsg.Response,
) *pendingResponse {
	return &pendingResponse{wake: req.Wake, p: p, group: group, reject: reject}
}

func (a *pendingResponse) receive(r group.Reply) {
	if r.Response == nil {
		r.Response = a.reject(r.Err)
	}
	a.resp.Store(&r.Response)
	a.wake()
}

// Poll implements wire.Pending.
func (a *pendingResponse) Poll(now time.Time) (wire.Reply, bool) {
	if resp := a.resp.Load(); resp != nil {
		return wire.Reply{Body: wire.Message(*resp)}, true
	}
	expired := coordinator.Expired(a.deadline, now)
	if expired && !a.p.IsCommitted(a.end) {
		a.Cancel()
		return wire.Reply{Body: wire.Message(a.reject(kerr.CoordinatorNotAvailable))}, true
	}
	if expired || a.deadline.IsZero() {
		a.deadline, a.end = a.p.Deadline(now), a.p.Partition.Log.EndOffset()
	}
	return wire.Reply{}, false
}

// Deadline implements wire.Pending.
func (a *pendingResponse) Deadline() time.Time { return a.deadline }

// Cancel implements wire.Pending.
func (a *pendingResponse) Cancel() {
	if s := a.p.Slot(a.group); s != nil {
		s.Event(func(m *machine, at group.Instant) group.Effects { return m.cancel(at, a) })
	}
}
