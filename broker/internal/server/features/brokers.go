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
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// GroupProtocols is the capability that a broker registers if it has consumer, share and streams groups.
const GroupProtocols = "group-protocols"

// StreamsGroups is registered with it, because releases 0.7 and 0.8 look for it before they allow streams groups.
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
	catalog *replica.Catalog
	logger  *slog.Logger

	current atomic.Pointer[brokerSet] // nil before the first Refresh
}

// brokerSet is what one Refresh found out.
type brokerSet struct {
	live      map[int32]meta.BrokerNode
	isCapable func(id int32) bool
	// complete is set once every broker is known to be capable. A broker gets replicas only while it is registered, so
	// this holds until the next Refresh.
	complete atomic.Bool
}

// NewBrokers returns a Brokers that knows nothing before its first Refresh.
func NewBrokers(control *controller.Controller, catalog *replica.Catalog, logger *slog.Logger) *Brokers {
	return &Brokers{control: control, catalog: catalog, logger: logger}
}

// Refresh reads the registrations and records them at CapablePath. It is called after each change of either, from one
// goroutine at a time. Every broker does so, because the controller may be an Apache Kafka.
func (b *Brokers) Refresh(ctx context.Context) error {
	return b.control.UpdateConfig(ctx, CapablePath, func(stored map[string]string, u controller.ConfigUpdate) error {
		live, err := b.control.Brokers(ctx)
		if err != nil {
			return err
		}
		capable := maps.Clone(stored)
		for id, node := range live {
			if slices.Contains(node.Capabilities, GroupProtocols) {
				capable[strconv.Itoa(int(id))] = "true"
			} else {
				delete(capable, strconv.Itoa(int(id)))
			}
		}
		isCapable := func(id int32) bool { return capable[strconv.Itoa(int(id))] != "" }
		b.apply(&brokerSet{live: live, isCapable: isCapable})
		if maps.Equal(capable, stored) {
			return nil
		}
		return u.Store(capable)
	})
}

func (b *Brokers) apply(next *brokerSet) {
	err := next.check(b.catalog, "The consumer group protocol, share groups and streams groups")
	if before := b.current.Swap(next); before != nil && before.complete.Load() && err != nil {
		b.logger.Warn("the consumer protocol, share groups and streams groups are now off",
			"reason", *kafkaerr.Message(err))
	}
}

// Check returns nil if every broker has consumer groups and share groups. Otherwise its error names one that has not.
func (b *Brokers) Check() error {
	return b.current.Load().check(b.catalog, "The consumer group protocol and share groups")
}

// CheckStreamsGroups is like Check for streams groups.
func (b *Brokers) CheckStreamsGroups() error {
	return b.current.Load().check(b.catalog, "Streams groups")
}

// check begins its error with subject, which names the groups that are off.
func (s *brokerSet) check(catalog *replica.Catalog, subject string) error {
	if s == nil {
		return kafkaerr.New(kerr.CoordinatorLoadInProgress, "This broker has not yet read the list of brokers.")
	}
	if s.complete.Load() {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(s.live)) {
		if !s.isCapable(id) {
			return errLacking(subject, id, "is an Apache Kafka or an older gregor",
				"or reassign its partitions and stop it")
		}
	}
	for _, topic := range catalog.All() {
		for _, p := range topic.Partitions() {
			for _, id := range p.Leadership().Replicas {
				if !s.isCapable(id) {
					why := fmt.Sprintf("is down, has a replica of topic %s, and last ran as an Apache Kafka or an older gregor",
						topic.Name)
					return errLacking(subject, id, why, "or reassign its partitions")
				}
			}
		}
	}
	s.complete.Store(true)
	return nil
}

func errLacking(subject string, id int32, why, alternative string) error {
	return kafkaerr.New(kerr.UnsupportedVersion, "%s are off because broker %d %s. Run it with this version of gregor, "+
		"%s. Until then, use group.protocol=classic.", subject, id, why, alternative)
}
