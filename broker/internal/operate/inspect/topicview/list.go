package topicview

import (
	"context"
	"math"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/config/systemtopic"
)

// Topic is a row of the list of topics.
type Topic struct {
	Name       string `json:"name"`
	Internal   bool   `json:"internal"`
	Partitions int32  `json:"partitions"`
	Replicas   int32  `json:"replication_factor"` // of partition 0
	Health     Health `json:"health"`
	Closed     int32  `json:"closed_partitions"` // for producers, for consumers or for both
	Usage
	// Retention is nil if the user may not see the topic's settings.
	Retention *Retention `json:"retention,omitempty"`
}

// Retention is how long a topic's records are kept. A limit is -1 if it is not set, or if cleanup.policy lacks delete.
type Retention struct {
	Millis  int64 `json:"time_ms"`
	Bytes   int64 `json:"bytes"` // for each partition
	Compact bool  `json:"compact"`
	// Groups are those of gregor.retention.groups. The limits apply only to records that all of them have finished.
	Groups []string `json:"groups,omitempty"`
}

// Health is the state of a partition, or that of a topic's worst partition.
type Health string

// The states, from the best to the worst.
const (
	Healthy         Health = "healthy"
	Closed          Health = "closed"  // only of a topic: a partition is closed for producers or for consumers
	Unknown         Health = "unknown" // a leader has not reported, so its figures are missing
	UnderReplicated Health = "under_replicated"
	UnderMinISR     Health = "under_min_isr"
	Offline         Health = "offline"
)

// rank puts the worst state first.
func (h Health) rank() listing.Value {
	return listing.Number(slices.Index([]Health{Offline, UnderMinISR, UnderReplicated, Unknown, Closed, Healthy}, h))
}

func (t *Topic) health() Health {
	switch {
	case t.Offline > 0:
		return Offline
	case t.UnderMinISR > 0:
		return UnderMinISR
	case t.UnderReplicated > 0:
		return UnderReplicated
	case t.reported < t.Partitions:
		return Unknown
	case t.Closed > 0:
		return Closed
	}
	return Healthy
}

// ListQuery selects a page of topics. Sort is name, partitions, replicas, retention, health, records, size, traffic or
// last_write.
type ListQuery struct {
	listing.Query
	HideInternal bool
}

// Topics is a page of topics.
type Topics struct {
	listing.Page[Topic]
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// List returns the topics that the user may describe.
func List(ctx context.Context, c relay.Caller, q ListQuery) (list Topics, err error) {
	s := selection{Search: q.Search, HideInternal: q.HideInternal}
	if q.Sort == "" || q.Sort == "name" || q.Sort == "-name" {
		return listByName(ctx, c, s, q.Query)
	}
	all, err := relay.Ask(ctx, c, c.Cluster().Self, topicsQuestion, s)
	if err != nil {
		return Topics{}, err
	}
	switch strings.TrimPrefix(q.Sort, "-") {
	case "health", "records", "size", "traffic", "last_write":
		if list.Silent, err = addRemoteUsage(ctx, c, all, s); err != nil {
			return Topics{}, err
		}
		list.Page, err = topicTable().Page(all, q.Query)
		return list, err
	}
	// The order is known here, so the other brokers are asked only about one page.
	if list.Page, err = topicTable().Page(all, q.Query); err != nil {
		return Topics{}, err
	}
	for i := range list.Items {
		s.Names = append(s.Names, list.Items[i].Name)
	}
	list.Silent, err = addRemoteUsage(ctx, c, list.Items, s)
	return list, err
}

// listByName looks at the partitions of one page only, which takes a fraction of the time that all rows do.
func listByName(ctx context.Context, c relay.Caller, s selection, q listing.Query) (Topics, error) {
	all, err := relay.Ask(ctx, c, c.Cluster().Self, namesQuestion, s)
	if err != nil {
		return Topics{}, err
	}
	names, err := listing.Table[string]{Name: func(name *string) string { return *name }}.Page(all, q)
	if err != nil {
		return Topics{}, err
	}
	list := Topics{Page: listing.Page[Topic]{Items: []Topic{}, Total: names.Total, Next: names.Next}}
	if s.Names = names.Items; len(s.Names) > 0 {
		if list.Items, err = relay.Ask(ctx, c, c.Cluster().Self, topicsQuestion, s); err != nil {
			return Topics{}, err
		}
	}
	if q.Sort == "-name" {
		slices.Reverse(list.Items)
	}
	list.Silent, err = addRemoteUsage(ctx, c, list.Items, s)
	return list, err
}

func topicTable() listing.Table[Topic] {
	return listing.Table[Topic]{
		Name: func(t *Topic) string { return t.Name },
		Columns: map[string]func(*Topic) listing.Value{
			"partitions": func(t *Topic) listing.Value { return listing.Number(t.Partitions) },
			"replicas":   func(t *Topic) listing.Value { return listing.Number(t.Replicas) },
			"retention":  func(t *Topic) listing.Value { return t.Retention.rank() },
			"health":     func(t *Topic) listing.Value { return t.Health.rank() },
			"records":    func(t *Topic) listing.Value { return listing.Number(t.Records) },
			"size":       func(t *Topic) listing.Value { return listing.Number(t.Bytes) },
			"traffic":    func(t *Topic) listing.Value { return listing.Number(t.BytesIn + t.BytesOut) },
			"last_write": func(t *Topic) listing.Value { return listing.Number(t.LastWrite.UnixMilli()) },
		},
	}
}

func (r *Retention) rank() listing.Value {
	switch {
	case r == nil:
		return listing.Number(-1)
	case r.Millis < 0:
		return listing.Number(math.MaxFloat64)
	}
	return listing.Number(r.Millis)
}

// Detail is one topic.
type Detail struct {
	Topic
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// Get returns one topic.
func Get(ctx context.Context, c relay.Caller, name string) (Detail, error) {
	found, err := relay.Ask(ctx, c, c.Cluster().Self, topicQuestion, name)
	if err != nil {
		return Detail{}, err
	}
	topics := []Topic{found}
	silent, err := addRemoteUsage(ctx, c, topics, selection{Names: []string{name}})
	return Detail{topics[0], silent}, err
}

// GetRetention returns the retention of a topic, or nil if the user may not see it. It asks no other broker.
func GetRetention(ctx context.Context, c relay.Caller, name string) (*Retention, error) {
	found, err := relay.Ask(ctx, c, c.Cluster().Self, topicQuestion, name)
	return found.Retention, err
}

// The answers to these questions have only the Usage of the broker that is asked.
const (
	topicsQuestion = relay.Question[selection, []Topic]("topics.list")
	topicQuestion  = relay.Question[string, Topic]("topics.get")
)

const namesQuestion = relay.Question[selection, []string]("topics.names")

// selection is a set of topics. The zero value is all of them.
type selection struct {
	Names        []string `json:"names,omitempty"`
	Search       string   `json:"q,omitempty"`
	HideInternal bool     `json:"hide_internal,omitempty"`
}

// selected returns the topics in s that the sender may describe. If s has names, they are in ascending order.
func (l *local) selected(req api.Request, s selection) (topics []*replica.Topic) {
	if len(s.Names) == 0 {
		topics = l.Catalog.Unsorted()
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(s.Names))) {
		topics = append(topics, l.Catalog.ByName(name))
	}
	search := strings.ToLower(s.Search)
	return slices.DeleteFunc(topics, func(t *replica.Topic) bool {
		return t == nil || len(t.Announced()) == 0 || s.HideInternal && systemtopic.IsInternal(t.Name) ||
			search != "" && !strings.Contains(strings.ToLower(t.Name), search) ||
			!req.May(api.Describe, api.Topic(t.Name))
	})
}

func (l *local) names(_ context.Context, req api.Request, s selection) ([]string, error) {
	topics := l.selected(req, s)
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names, nil
}

func (l *local) topics(_ context.Context, req api.Request, s selection) ([]Topic, error) {
	view, topics := l.Cluster.Snapshot(), l.selected(req, s)
	rows := make([]Topic, len(topics))
	for i, t := range topics {
		rows[i] = l.row(req, view, t)
	}
	return rows, nil
}

func (l *local) topic(_ context.Context, req api.Request, name string) (Topic, error) {
	t, err := l.find(req, api.Describe, name)
	if err != nil {
		return Topic{}, err
	}
	return l.row(req, l.Cluster.Snapshot(), t), nil
}

func (l *local) row(req api.Request, view *cluster.Snapshot, t *replica.Topic) Topic {
	partitions, conf := t.Announced(), t.Config()
	first := partitions[0].Leadership()
	row := Topic{
		Name: t.Name, Internal: systemtopic.IsInternal(t.Name), Usage: l.usage(t),
		Partitions: int32(len(partitions)), Replicas: int32(len(first.Replicas) - len(first.Adding)),
	}
	for _, p := range partitions {
		if p.Metadata(view).Leader == replica.NoLeader {
			row.Offline++
		}
		if accessTo(conf, p.Index) != (Access{Write: true, Read: true}) {
			row.Closed++
		}
	}
	row.Health = row.health()
	if req.May(api.DescribeConfigs, api.Topic(t.Name)) {
		limits := maintenance.Limits(conf)
		row.Retention = &Retention{Millis: limits.Ms, Bytes: limits.Bytes, Compact: conf.CleanupPolicy.Compact}
		row.Retention.Groups = conf.RetentionGroups
	}
	return row
}
