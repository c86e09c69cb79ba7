package sharefetch

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/quota"
	"gregor/wire"
)

// Config is what a Handler needs.
type Config struct {
	Catalog     *replica.Catalog
	Brokers     leaderhint.Brokers
	Quotas      *quota.Manager
	Groups      *groupconfig.Source
	State       *sharecoord.Client
	DeadLetters *deadletter.Writer
	Losses      *unfinished.Counters
	Logger      *slog.Logger
	// Now is the wall clock, from which by_duration counts back.
	Now func() time.Time
	// CountTraffic adds the bytes that are sent to the traffic of their topics.
	CountTraffic bool
}

// Handler serves the requests of share consumers to the leaders of their partitions.
type Handler struct {
	config   Config
	sessions *sharesession.Cache
	loaded   table
	loads    atomic.Int32 // in progress
	counters counters
	warnings loglimit.Limiter

	started time.Time // the origin of the machines' clock
	tasks   sync.WaitGroup
}

// New returns a Handler. Its Observer must be added to the replica manager.
func New(c Config) *Handler {
	h := &Handler{config: c, started: time.Now()}
	h.sessions = sharesession.New(func() int { return int(c.Groups.Server().ShareGroups.MaxSessions) }, h.sessionEnded)
	return h
}

// Routes returns the routes of ShareFetch and ShareAcknowledge. Version 0 of both was a preview in Kafka 4.0.
func (h *Handler) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.ShareFetch, MinVersion: 1, MaxVersion: 2, Handle: h.handleFetch},
		{Key: kmsg.ShareAcknowledge, MinVersion: 1, MaxVersion: 2, Handle: h.handleAcknowledge},
	}
}

// Observer unloads the share partitions of partitions that this broker no longer leads.
func (h *Handler) Observer() replica.Observer {
	changed := func(p *replica.Partition) {
		for _, s := range h.loaded.ofPartition(sharesession.Partition{TopicID: p.Topic.ID, Index: p.Index}) {
			s.leadershipChanged(p)
		}
	}
	return replica.Observer{
		LeadershipChanged: changed,
		ReplicaChanged:    changed,
		TopicRemoved: func(t *replica.Topic, _ bool) {
			for _, p := range t.Partitions() {
				for _, s := range h.loaded.ofPartition(sharesession.Partition{TopicID: t.ID, Index: p.Index}) {
					s.stop(kerr.UnknownTopicID)
				}
			}
		},
	}
}

// Stop unloads all share partitions. It is called after the last request, and before the share coordinator stops.
func (h *Handler) Stop() {
	for _, s := range h.loaded.close() {
		s.stop(kerr.NotLeaderForPartition)
	}
	h.tasks.Wait()
}

func (h *Handler) sessionEnded(key sharesession.Key, cause error) {
	// The member has not failed if the broker stops, so its records are not to lose one of their deliveries.
	if errors.Is(cause, wire.ErrShutdown) {
		return
	}
	for _, s := range h.loaded.ofGroup(key.Group) {
		s.sessionEnded(key)
	}
}

// sharePartition returns the share partition of a group in p, which this broker leads. If there is none, it starts to
// load one.
func (h *Handler) sharePartition(group string, p *replica.Partition) (*sharePartition, error) {
	key := sharestate.Key{Group: group, TopicID: p.Topic.ID, Partition: p.Index}
	return h.loaded.getOrAdd(key, func() (*sharePartition, error) {
		if h.loads.Load() >= maxLoads {
			return nil, kafkaerr.New(kerr.NotLeaderForPartition,
				"The broker is waiting for the state of %d other share partitions. Fetch again.", maxLoads)
		}
		h.loads.Add(1)
		ctx, cancel := context.WithCancel(context.Background())
		s := &sharePartition{handler: h, key: key, partition: p, ctx: ctx, cancel: cancel, leaderEpoch: p.LeaderEpoch()}
		h.tasks.Go(func() {
			defer h.loads.Add(-1)
			s.load()
		})
		return s, nil
	})
}

// clock returns the time for the state machines.
func (h *Handler) clock() time.Duration { return time.Since(h.started) }
