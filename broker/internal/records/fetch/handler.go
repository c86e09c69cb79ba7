package fetch

import (
	"context"
	"errors"
	"hash/maphash"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/fetchsession"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/throttle"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/quota"
	"gregor/internal/budget"
	"gregor/log"
	"gregor/wire"
)

// The first versions of Fetch with a feature.
const (
	batchVersion         = 4  // record batches, and with them the leader epochs that replication needs
	rackVersion          = 11 // consumers may read from followers
	leaderHintVersion    = 12
	topicIDVersion       = 13
	replicaStateVersion  = 15
	endpointsVersion     = 16 // leader hints come with addresses
	highWatermarkVersion = 18 // a follower says which high watermark it knows
)

// Config is what a Handler needs.
type Config struct {
	Catalog     *replica.Catalog
	Cluster     *cluster.Cache
	Brokers     leaderhint.Brokers
	Quotas      *quota.Manager
	Conversions *conversion.Counter
	// Settings returns the settings in effect. Only leader.replication.throttled.rate is read again after New.
	Settings func() *config.Server
	// CountTraffic turns on the counters in replica.Topic.Traffic.
	CountTraffic bool
	// Refetched is told of records that consumers keep fetching. It must not block.
	Refetched func(l *log.Log, offset int64, bytes int)
}

// Handler serves Fetch requests.
type Handler struct {
	catalog      *replica.Catalog
	cluster      *cluster.Cache
	brokers      leaderhint.Brokers
	quotas       *quota.Manager
	conversions  *conversion.Counter
	sessions     *fetchsession.Cache
	throttle     *throttle.Throttle // of what is sent to followers
	repeats      repeats
	refetches    refetches
	refetched    func(l *log.Log, offset int64, bytes int)
	maxBytes     int32 // fetch.max.bytes
	rackAware    bool
	countTraffic bool
	scratch      sync.Pool // of *scratch
	// The memory of conversions for old clients: while they are sent, and of short ones while they are made.
	streaming, converting budget.Budget
}

// New returns a Handler.
func New(c Config) *Handler {
	s := c.Settings()
	rate := func() int64 { return c.Settings().Replication.LeaderThrottledRate }
	return &Handler{
		refetches:    refetches{seed: maphash.MakeSeed()},
		refetched:    c.Refetched,
		catalog:      c.Catalog,
		cluster:      c.Cluster,
		brokers:      c.Brokers,
		quotas:       c.Quotas,
		conversions:  c.Conversions,
		sessions:     fetchsession.New(int(s.FetchSessionSlots)),
		throttle:     throttle.New(rate, int(s.Replication.QuotaWindows), s.Replication.QuotaWindow),
		maxBytes:     s.FetchMaxBytes,
		rackAware:    s.Replication.RackAwareFetch,
		countTraffic: c.CountTraffic,
		scratch:      sync.Pool{New: func() any { return new(scratch) }},
		streaming:    budget.Budget{Limit: workspace.Bytes(s)},
		converting:   budget.Budget{Limit: workspace.Bytes(s) / 2},
	}
}

// Routes returns the route of Fetch.
func (h *Handler) Routes() []api.Route {
	fromBroker := func(req api.Request) bool { return h.isBroker(req, senderOf(req.Body.(*kmsg.FetchRequest))) }
	return []api.Route{{Key: kmsg.Fetch, MaxVersion: 18, Handle: h.handle, Exempt: fromBroker}}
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
	now, from := time.Now(), senderOf(r)
	fromBroker := h.isBroker(req, from)
	session, err := h.sessions.BeginAs(req.Principal.Name, r, fromBroker, now)
	if err != nil {
		return nil, err
	}
	f := &fetch{
		handler:  h,
		session:  session,
		sender:   from,
		req:      req,
		wake:     req.Wake,
		metered:  !fromBroker,
		client:   conversion.ClientOf(req),
		arrived:  now,
		deadline: now.Add(time.Duration(max(r.MaxWaitMillis, 0)) * time.Millisecond),
		maxBytes: int(min(r.MaxBytes, h.maxBytes)),
		limit:    log.ToHighWatermark,
		parts:    make([]partitionFetch, session.Len()),
	}
	if h.rackAware && r.Version >= rackVersion {
		f.rack = r.Rack
	}
	if f.metered && h.quotas.Any(quota.Consume) {
		f.maxBytes = int(min(float64(f.maxBytes), h.quotas.Window(quota.Consume, req.Principal.Name, req.ClientID)))
	}
	f.minBytes = min(int(r.MinBytes), f.maxBytes)
	if r.IsolationLevel == 1 {
		f.limit = log.ToLastStable
	}
	var t *replica.Topic
	for i := range f.parts {
		p := &f.parts[i]
		p.Partition = *session.Partition(i)
		p.watch.fetch = f
		switch {
		case i > 0 && p.sameTopic(&f.parts[i-1]):
		case r.Version >= topicIDVersion:
			t = h.catalog.ByID(p.TopicID)
		default:
			t = h.catalog.ByName(p.Topic)
		}
		if p.topic = t; t != nil {
			p.partition = t.Partition(p.Partition.Partition)
		}
		if p.partition == nil {
			p.fail(unknownTopic(r.Version, t))
		}
	}
	f.authorize()
	return f, nil
}

func unknownTopic(version int16, t *replica.Topic) error {
	if version >= topicIDVersion && t == nil {
		return kerr.UnknownTopicID
	}
	return kerr.UnknownTopicOrPartition
}
