package features

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// GroupProtocols is the capability that a broker registers if it has consumer groups and share groups.
const GroupProtocols = "group-protocols"

// StreamsGroups is the capability that a broker registers if it has streams groups.
const StreamsGroups = "streams-groups"

// CapablePath is the node whose keys are the ids of the brokers that had GroupProtocols when they last registered.
const CapablePath = "/gregor/" + GroupProtocols

// Brokers finds out whether every broker of a cluster has consumer, share and streams groups. Any broker may
// become a group's coordinator, and one that lacks them cannot read their records.
//
// A broker that is down counts for as long as it has replicas, and is taken to be what it was when it last registered.
// So the restart of an Apache Kafka does not turn these groups on, and that of a gregor does not turn them off.
type Brokers struct {
	control *controller.Controller
	tree    meta.Tree
	catalog *replica.Catalog
	logger  *slog.Logger

	groups, streams atomic.Pointer[brokerSet] // nil before the first Refresh
}

// brokerSet is what one Refresh found out about one capability.
type brokerSet struct {
	subject   string // what needs the capability, as the start of a sentence
	live      map[int32]meta.BrokerNode
	isCapable func(id int32) bool
	// complete is set once every broker is known to be capable. A broker gets replicas only while it is registered, so
	// this holds until the next Refresh.
	complete atomic.Bool
}

// NewBrokers returns a Brokers that knows nothing before its first Refresh.
func NewBrokers(control *controller.Controller, tree meta.Tree, catalog *replica.Catalog, logger *slog.Logger) *Brokers {
	return &Brokers{control: control, tree: tree, catalog: catalog, logger: logger}
}

// Refresh reads the registrations and records them at CapablePath. It is called after each change of either or of
// metanode.KnownBrokersPath, from one goroutine at a time. Every broker does so, because the controller may be an
// Apache Kafka.
func (b *Brokers) Refresh(ctx context.Context) error {
	return b.control.UpdateConfig(ctx, CapablePath, func(stored map[string]string, u controller.ConfigUpdate) error {
		known, err := metanode.KnownBrokers(ctx, b.tree)
		if err != nil {
			return err
		}
		live, err := b.control.Brokers(ctx)
		if err != nil {
			return err
		}
		capable := maps.Clone(stored)
		for id, node := range live {
			known[id] = metanode.Registration{Capabilities: node.Capabilities}
			if slices.Contains(node.Capabilities, GroupProtocols) {
				capable[strconv.Itoa(int(id))] = "true"
			} else {
				delete(capable, strconv.Itoa(int(id)))
			}
		}
		hasGroups := func(id int32) bool { return capable[strconv.Itoa(int(id))] != "" }
		hasStreams := func(id int32) bool { return slices.Contains(known[id].Capabilities, StreamsGroups) }
		b.apply(&b.groups, "the consumer protocol and share groups are now off",
			&brokerSet{subject: "The consumer group protocol and share groups", live: live, isCapable: hasGroups})
		b.apply(&b.streams, "streams groups are now off",
			&brokerSet{subject: "Streams groups", live: live, isCapable: hasStreams})
		if maps.Equal(capable, stored) {
			return nil
		}
		return u.Store(capable)
	})
}

func (b *Brokers) apply(current *atomic.Pointer[brokerSet], warning string, next *brokerSet) {
	err := next.check(b.catalog)
	if before := current.Swap(next); before != nil && before.complete.Load() && err != nil {
		b.logger.Warn(warning, "reason", *kafkaerr.Message(err))
	}
}

// Check returns nil if every broker has consumer groups and share groups. Otherwise its error names one that has not.
func (b *Brokers) Check() error { return b.groups.Load().check(b.catalog) }

// CheckStreamsGroups is like Check for streams groups.
func (b *Brokers) CheckStreamsGroups() error { return b.streams.Load().check(b.catalog) }

func (s *brokerSet) check(catalog *replica.Catalog) error {
	if s == nil {
		return kafkaerr.New(kerr.CoordinatorLoadInProgress, "This broker has not yet read the list of brokers.")
	}
	if s.complete.Load() {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(s.live)) {
		if !s.isCapable(id) {
			return s.lacking(id, "is an Apache Kafka or an older gregor", "or reassign its partitions and stop it")
		}
	}
	for _, topic := range catalog.All() {
		for _, p := range topic.Partitions() {
			for _, id := range p.Leadership().Replicas {
				if !s.isCapable(id) {
					why := fmt.Sprintf("is down, has a replica of topic %s, and last ran as an Apache Kafka or an older gregor",
						topic.Name)
					return s.lacking(id, why, "or reassign its partitions")
				}
			}
		}
	}
	s.complete.Store(true)
	return nil
}

func (s *brokerSet) lacking(id int32, why, alternative string) error {
	return kafkaerr.New(kerr.UnsupportedVersion, "%s are off because broker %d %s. Run it with this version of gregor, "+
		"%s. Until then, use group.protocol=classic.", s.subject, id, why, alternative)
}
