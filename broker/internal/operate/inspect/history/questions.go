package history

import (
	"context"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

const (
	askTotals = relay.Question[Span, brokerTotals]("history.totals")
	askTopic  = relay.Question[subject, Traffic]("history.topic")
	askGroup  = relay.Question[subject, Series]("history.group")
)

// subject names a topic or a group. A group id need not be UTF-8.
type subject struct {
	Name []byte
	Span Span
}

type brokerTotals struct {
	Traffic
	Syncs, SyncMillis, LogBytes, Lag Series
}

// Register answers the questions of this package from r, which may be nil.
func Register(registry *relay.Registry, r *Recorder, catalog *replica.Catalog) {
	relay.Answer(registry, askTotals, func(_ context.Context, req api.Request, span Span) (brokerTotals, error) {
		if err := req.Check(api.Describe, api.Cluster()); err != nil || r == nil {
			return brokerTotals{}, err
		}
		return r.readTotals(span), nil
	})
	relay.Answer(registry, askTopic, func(_ context.Context, req api.Request, in subject) (Traffic, error) {
		if err := req.Check(api.Describe, api.Topic(string(in.Name))); err != nil || r == nil {
			return Traffic{}, err
		}
		if t := catalog.ByName(string(in.Name)); t != nil {
			return r.followTopic(t, in.Span), nil
		}
		return Traffic{}, nil
	})
	relay.Answer(registry, askGroup, func(_ context.Context, req api.Request, in subject) (Series, error) {
		if err := req.Check(api.Describe, api.Group(string(in.Name))); err != nil || r == nil {
			return Series{}, err
		}
		lag, topics := r.followGroup(string(in.Name), in.Span)
		if slices.ContainsFunc(topics, func(t string) bool { return !req.May(api.Describe, api.Topic(t)) }) {
			return Series{}, nil // the sum would tell of topics that are hidden from this user
		}
		return lag, nil
	})
}

func (r *Recorder) readTotals(span Span) brokerTotals {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, now := &r.totals, r.config.Now()
	return brokerTotals{
		Traffic: t.read(span, now),
		Syncs:   t.syncs.read(span, now), SyncMillis: t.syncMillis.read(span, now),
		LogBytes: t.logBytes.read(span, now), Lag: t.lag.read(span, now),
	}
}

func (r *Recorder) followTopic(t *replica.Topic, span Span) Traffic {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.topics.ask(t).read(span, r.config.Now())
}

// followGroup also takes a group that this broker does not coordinate. The next sample drops it.
func (r *Recorder) followGroup(id string, span Span) (lag Series, topics []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := r.groups.ask(id)
	return g.lag.read(span, r.config.Now()), g.topics
}

// Cluster is the history of all brokers that record one.
type Cluster struct {
	Traffic
	// SyncLatency is the mean duration of a sync in milliseconds. It has gaps where nothing was synced.
	SyncLatency Series `json:"sync_latency_ms"`
	// LogBytes is the size of all replicas.
	LogBytes Series `json:"log_bytes"`
	// Lag is the sum over all groups, in records.
	Lag Series `json:"lag"`
}

// Totals returns the history of the cluster. It needs DESCRIBE on the cluster.
func Totals(ctx context.Context, c relay.Caller, span Span) (Cluster, []relay.Unreachable, error) {
	replies, silent, err := relay.AskAll(ctx, c, askTotals, span)
	return Cluster{
		Traffic: sumTraffic(span, replies, func(t brokerTotals) Traffic { return t.Traffic }),
		SyncLatency: quotient(
			sumOf(span, replies, func(t brokerTotals) Series { return t.SyncMillis }),
			sumOf(span, replies, func(t brokerTotals) Series { return t.Syncs })),
		LogBytes: sumOf(span, replies, func(t brokerTotals) Series { return t.LogBytes }),
		Lag:      sumOf(span, replies, func(t brokerTotals) Series { return t.Lag }),
	}, silent, err
}

// TopicTraffic returns the history of a topic, and has it recorded from now on. It needs DESCRIBE on the topic.
func TopicTraffic(ctx context.Context, c relay.Caller, name string, span Span) (Traffic, []relay.Unreachable, error) {
	replies, silent, err := relay.AskAll(ctx, c, askTopic, subject{[]byte(name), span})
	return sumTraffic(span, replies, func(t Traffic) Traffic { return t }), silent, err
}

// GroupLag returns the history of a group's lag in records, and has it recorded from now on. It needs DESCRIBE on the
// group, and is empty unless the user may describe all of the group's topics.
func GroupLag(ctx context.Context, c relay.Caller, id string, span Span) (Series, []relay.Unreachable, error) {
	replies, silent, err := relay.AskAll(ctx, c, askGroup, subject{[]byte(id), span})
	return sumOf(span, replies, func(s Series) Series { return s }), silent, err
}

func sumOf[T any](span Span, replies []relay.Reply[T], pick func(T) Series) Series {
	parts := make([]Series, len(replies))
	for i, r := range replies {
		parts[i] = pick(r.Value)
	}
	return sum(span, parts)
}

func sumTraffic[T any](span Span, replies []relay.Reply[T], pick func(T) Traffic) Traffic {
	return Traffic{
		RecordsIn: sumOf(span, replies, func(t T) Series { return pick(t).RecordsIn }),
		BytesIn:   sumOf(span, replies, func(t T) Series { return pick(t).BytesIn }),
		BytesOut:  sumOf(span, replies, func(t T) Series { return pick(t).BytesOut }),
	}
}
