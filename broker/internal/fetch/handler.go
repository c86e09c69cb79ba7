package fetch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/fetchsession"
	"gregor/broker/internal/api"
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/syncbarrier"
	"gregor/broker/quota"
	"gregor/log"
	"gregor/wire"
)

// Handler serves Fetch requests.
type Handler struct {
	catalog      *replica.Catalog
	quotas       *quota.Manager
	conversions  *conversion.Counter
	sessions     *fetchsession.Cache
	maxBytes     int32 // fetch.max.bytes
	countTraffic bool
	scratch      sync.Pool // of *scratch
}

// New returns a handler for the partitions of catalog. The settings that it uses do not change at run time.
func New(catalog *replica.Catalog, quotas *quota.Manager, conversions *conversion.Counter, s *config.Server) *Handler {
	return &Handler{
		catalog:      catalog,
		quotas:       quotas,
		conversions:  conversions,
		sessions:     fetchsession.New(int(s.FetchSessionSlots)),
		maxBytes:     s.FetchMaxBytes,
		countTraffic: s.MetricsListener != "",
		scratch:      sync.Pool{New: func() any { return new(scratch) }},
	}
}

// Routes returns the route of Fetch.
func (h *Handler) Routes() []api.Route {
	return []api.Route{{Key: kmsg.Fetch, MaxVersion: 18, Handle: h.handle}}
}

// handle responds at once, or returns the fetch as a pending response.
func (h *Handler) handle(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.FetchRequest)
	f, err := h.newFetch(r, req)
	if err != nil {
		code := kerr.UnknownServerError.Code
		var unusable *fetchsession.Error
		if errors.As(err, &unusable) {
			code = unusable.Code
		}
		return wire.Reply{Body: &response{errorCode: code}}
	}
	if waits := f.syncWaits(); len(waits) > 0 {
		f.barrier = syncbarrier.New(ctx, req, waits, syncbarrier.MaxWait)
	} else {
		f.read()
		if f.satisfied() || !time.Now().Before(f.deadline) {
			return f.reply()
		}
		f.releaseAll()
	}
	f.done = ctx.Done()
	if reply, ready := f.Poll(time.Now()); ready { // registers the watches
		return reply
	}
	return wire.Reply{Pending: f}
}

// newFetch turns a request, with its session, into the partitions to read.
func (h *Handler) newFetch(r *kmsg.FetchRequest, req api.Request) (*fetch, error) {
	now := time.Now()
	session, err := h.sessions.Begin(r, false, now)
	if err != nil {
		return nil, err
	}
	f := &fetch{
		handler:  h,
		session:  session,
		wake:     req.Wake,
		user:     req.Principal.Name,
		client:   conversion.ClientOf(req),
		deadline: now.Add(time.Duration(max(r.MaxWaitMillis, 0)) * time.Millisecond),
		maxBytes: int(min(r.MaxBytes, h.maxBytes)),
		limit:    log.ToHighWatermark,
		parts:    make([]partitionFetch, session.Len()),
	}
	if h.quotas.Any(quota.Consume) {
		f.maxBytes = int(min(float64(f.maxBytes), h.quotas.Window(quota.Consume, req.Principal.Name, req.ClientID)))
	}
	f.minBytes = min(int(r.MinBytes), f.maxBytes)
	if r.IsolationLevel == 1 {
		f.limit = log.ToLastStable
	}
	for i := range f.parts {
		p := &f.parts[i]
		p.Partition = *session.Partition(i)
		p.watch.fetch = f
		var t *replica.Topic
		if r.Version >= 13 {
			t = h.catalog.ByID(p.TopicID)
		} else {
			t = h.catalog.ByName(p.Topic)
		}
		if t != nil {
			p.partition = t.Partition(p.Partition.Partition)
		}
		if p.partition == nil {
			p.fail(unknownTopic(r.Version, t))
		}
	}
	return f, nil
}

func unknownTopic(version int16, t *replica.Topic) error {
	if version >= 13 && t == nil {
		return kerr.UnknownTopicID
	}
	return kerr.UnknownTopicOrPartition
}
