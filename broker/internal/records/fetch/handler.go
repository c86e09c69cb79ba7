package fetch

import (
	"context"
	"errors"
	"hash/maphash"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/server/turnaway"
	"gregor/internal/config"
	"gregor/internal/limits/budget"
	"gregor/internal/limits/quota"
	"gregor/internal/limits/throttle"
	"gregor/internal/protocol"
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
	Brokers     leaderhint.Brokers
	Quotas      *quota.Manager
	Conversions *conversion.Counter
	Gate        *turnaway.Gate // may be nil
	// PausedSince, which may be nil, returns for how long this process has stood still since a time.
	PausedSince func(time.Time) time.Duration
	// MayBeReplaced, which may be nil, reports whether this broker may have lost partitions without knowing it.
	MayBeReplaced func() bool
	// Settings returns the settings in effect. Only leader.replication.throttled.rate and remote.fetch.max.wait.ms are
	// read again after New.
	Settings func() *config.Server
	// CountTraffic turns on the counters in replica.Topic.Traffic.
	CountTraffic bool
	// Refetched is told of records that consumers keep fetching. It must not block.
	Refetched func(l *log.Log, offset int64, bytes int)
}

// Handler serves Fetch requests.
type Handler struct {
	catalog      *replica.Catalog
	brokers      leaderhint.Brokers
	quotas       *quota.Manager
	conversions  *conversion.Counter
	gate         *turnaway.Gate
	pausedSince  func(time.Time) time.Duration
	inDoubt      func() bool // Config.MayBeReplaced
	settings     func() *config.Server
	sessions     *sessioncache.Cache
	throttle     *throttle.Throttle // of what is sent to followers
	parked       parkedFetches
	repeats      repeats
	refetches    refetches
	redirects    visits // of consumers that this broker, as the leader, has sent to a follower
	refusals     visits // of connections that this broker, as a follower, has last answered with an error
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
		brokers:      c.Brokers,
		quotas:       c.Quotas,
		conversions:  c.Conversions,
		gate:         c.Gate,
		pausedSince:  c.PausedSince,
		inDoubt:      c.MayBeReplaced,
		settings:     c.Settings,
		sessions:     sessioncache.New(int(s.FetchSessionSlots)),
		throttle:     throttle.New(rate, int(s.Replication.QuotaWindows), s.Replication.QuotaWindow),
		maxBytes:     s.FetchMaxBytes,
		rackAware:    s.Replication.RackAwareFetch,
		countTraffic: c.CountTraffic,
		scratch:      sync.Pool{New: func() any { return new(scratch) }},
		streaming:    budget.Budget{Limit: workspace.Bytes(s)},
		converting:   budget.Budget{Limit: workspace.Bytes(s) / 2},
	}
}

// AssertUnused is budget.Budget.AssertUnused for the memory of conversions.
func (h *Handler) AssertUnused() {
	h.streaming.AssertUnused("conversions that are being sent")
	h.converting.AssertUnused("short conversions")
}

// Routes returns the route of Fetch.
func (h *Handler) Routes() []api.Route {
	return []api.Route{{Key: kmsg.Fetch, MaxVersion: 18, Handle: h.handle}}
}

// handle responds at once, or returns the fetch as a pending response.
func (h *Handler) handle(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.FetchRequest)
	if r.SessionEpoch == protocol.HurryEpoch && req.FromBroker {
		h.parked.hurry(r.SessionID)
	}
	f, err := h.newFetch(r, req)
	if err != nil {
		code := kerr.UnknownServerError.Code
		var unusable *sessioncache.Error
		if errors.As(err, &unusable) {
			code = unusable.Code
		}
		return wire.Reply{Body: &response{errorCode: code}}
	}
	return f.start(ctx)
}

// start reads the partitions and responds, unless the fetch must wait: for more bytes, or for the sync of acknowledged
// records. Poll then continues it.
func (f *fetch) start(ctx context.Context) wire.Reply {
	if waits := f.syncWaits(); len(waits) > 0 {
		f.barrier = syncbarrier.New(ctx, f.req, waits, syncbarrier.MaxWait)
	} else {
		f.read()
		if f.satisfied() || !time.Now().Before(f.waitEnd()) {
			return f.reply()
		}
		f.releaseAll()
	}
	f.tellsBacklog = false
	f.done = ctx.Done()
	if reply, ready := f.Poll(time.Now()); ready { // registers the watches
		return reply
	}
	f.handler.parked.add(f)
	return wire.Reply{Pending: f}
}

// newFetch turns a request, with its session, into the partitions to read.
func (h *Handler) newFetch(r *kmsg.FetchRequest, req api.Request) (*fetch, error) {
	now, from := time.Now(), senderOf(r)
	session, err := h.sessions.Begin(req.Principal.Name, r, req.FromBroker, now)
	if err != nil {
		return nil, err
	}
	f := &fetch{
		handler:  h,
		session:  session,
		sender:   from,
		req:      req,
		wake:     req.Wake,
		metered:  !req.FromBroker,
		kafkaGo:  isKafkaGo(r),
		client:   conversion.ClientOf(req),
		arrived:  now,
		deadline: now.Add(time.Duration(max(r.MaxWaitMillis, 0)) * time.Millisecond),
		maxBytes: int(min(r.MaxBytes, h.maxBytes)),
		limit:    log.ToHighWatermark,
	}
	if r.Version >= rackVersion {
		f.rack = r.Rack
	}
	if f.metered && h.quotas.Any(quota.Consume) {
		f.maxBytes = int(min(float64(f.maxBytes), h.quotas.Window(quota.Consume, req.Principal.Name, req.ClientID)))
	}
	f.emptyBatches = emptyBatchRuleFor(r, req.ClientID)
	f.minBytes = min(int(r.MinBytes), f.maxBytes)
	if r.IsolationLevel == 1 {
		f.limit = log.ToLastStable
	}
	f.resumeSession()
	f.tellsBacklog = f.wantsBacklog(r)
	f.listPartitions(false)
	f.authorize()
	return f, nil
}

// listPartitions makes f.parts match the partitions that the session has to read, which are the same or more than
// before. claimed says that the request has already repeated the follower's claim for the new ones.
func (f *fetch) listPartitions(claimed bool) {
	old, added := f.parts, make([]partitionFetch, f.session.Len()-len(f.parts))
	f.parts = make([]*partitionFetch, f.session.Len())
	var previous *partitionFetch
	for i := range f.parts {
		entry := f.session.Entry(i)
		if len(old) > 0 && old[0].entry == entry {
			f.parts[i], old = old[0], old[1:]
			continue
		}
		p := &added[0]
		f.parts[i], added = p, added[1:]
		p.Partition, p.entry, p.watch.fetch, p.followed.claimed = entry.Partition, entry, f, claimed
		if previous != nil && p.sameTopic(previous) {
			p.topic = previous.topic
		} else {
			p.topic = f.findTopic(p)
		}
		if previous = p; p.topic != nil {
			p.partition = p.topic.Partition(p.Partition.Partition)
		}
		if p.partition == nil {
			p.fail(unknownTopic(f.client.Version, p.topic))
		}
	}
}

func (f *fetch) findTopic(p *partitionFetch) *replica.Topic {
	if f.client.Version >= topicIDVersion {
		return f.handler.catalog.ByID(p.TopicID)
	}
	return f.handler.catalog.ByName(p.Topic)
}

func unknownTopic(version int16, t *replica.Topic) error {
	if version >= topicIDVersion && t == nil {
		return kerr.UnknownTopicID
	}
	return kerr.UnknownTopicOrPartition
}
