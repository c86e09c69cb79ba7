package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/quota"
	"gregor/wire"
)

// throttle charges a request to its sender's quotas: its size if it is a Produce, and the time since began unless that
// is zero. A client over its quota gets the response at once, with a throttle time (KIP-219). The connection is not
// read for that long, because old clients ignore the field.
func (r *Router) throttle(req Request, reply wire.Reply, began time.Time) wire.Reply {
	var delay time.Duration
	user := req.Principal.Name
	if kmsg.Key(req.Key) == kmsg.Produce && r.quotas.Any(quota.Produce) {
		delay = r.quotas.Use(quota.Produce, user, req.ClientID, float64(req.Size), time.Now())
		req.CountThrottle(quota.Produce, delay)
	}
	if !began.IsZero() && !reply.Silent {
		now := time.Now()
		forTime := r.quotas.Use(quota.Request, user, req.ClientID, 100*now.Sub(began).Seconds(), now)
		req.CountThrottle(quota.Request, forTime)
		delay = max(delay, forTime)
	}
	switch {
	case delay <= reply.Mute || reply.Close != "":
	case reply.Pending != nil:
		reply.Pending = &mutedPending{reply.Pending, delay}
	default:
		reply.Mute = delay
	}
	return reply
}

// mutedPending mutes the connection once its response is ready.
type mutedPending struct {
	wire.Pending
	delay time.Duration
}

// Poll implements wire.Pending.
func (p *mutedPending) Poll(now time.Time) (wire.Reply, bool) {
	reply, ready := p.Pending.Poll(now)
	if ready && reply.Close == "" {
		reply.Mute = max(reply.Mute, p.delay)
	}
	return reply, ready
}
