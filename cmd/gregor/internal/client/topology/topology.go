package topology

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// Cluster is the metadata of a cluster.
type Cluster struct {
	ID         string
	Controller int32       // -1 if there is none
	Brokers    []Broker    // sorted by ID; includes those that are known only by their replicas
	Partitions []Partition // sorted by name, with the internal topics first
}

// State says whether a broker can be used.
type State string

// The states of a broker.
const (
	Up          State = "up"
	Unreachable State = "unreachable" // registered, but it does not respond to this client
	Down        State = "down"        // not registered, but it has replicas
)

// Broker is a broker with the number of its replicas and of the partitions that it leads.
type Broker struct {
	ID       int32   `json:"id"`
	Address  *string `json:"address"`
	Rack     *string `json:"rack"`
	State    State   `json:"state"`
	Leaders  int     `json:"leaders"`
	Replicas int     `json:"replicas"`
}

// Partition is a partition with its leader, which is -1 if it has none or the leader's log has failed.
type Partition struct {
	placement.Partition
	Leader   int32 `json:"leader"`
	Internal bool  `json:"-"`
	// ELR and LastKnownELR are set by ReadEligible.
	ELR          []int32 `json:"elr,omitempty"`
	LastKnownELR []int32 `json:"last_known_elr,omitempty"`
}

// Load reads the metadata of all topics. It takes every registered broker to be up; Probe checks that.
func Load(ctx context.Context, s *admin.Session) (*Cluster, error) { return load(ctx, s.Client) }

// Survey is Load and Probe for a cluster that may be in trouble. It takes the metadata of the first bootstrap server
// that responds, because the broker that the client would pick may hang.
func Survey(ctx context.Context, s *admin.Session) (*Cluster, error) {
	loading, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		requests sync.WaitGroup
		first    atomic.Pointer[Cluster]
	)
	seeds := s.Client.SeedBrokers()
	errs := make([]error, len(seeds))
	for i, seed := range seeds {
		requests.Go(func() {
			c, err := load(loading, seed)
			if errs[i] = err; err == nil && first.CompareAndSwap(nil, c) {
				cancel()
			}
		})
	}
	requests.Wait()
	c := first.Load()
	if c == nil {
		return nil, cmp.Or(errs...)
	}
	c.Probe(ctx, s)
	return c, nil
}

// LoadForPlan is Load and Probe with the controller's metadata. Another broker may not have heard of the latest
// changes, such as a topic that a script has just created, and a plan that misses partitions is wrong.
func LoadForPlan(ctx context.Context, s *admin.Session) (*Cluster, error) {
	resp, err := brokersOnly().RequestWith(ctx, s.Client)
	if err != nil {
		return nil, err
	}
	if resp.ControllerID < 0 {
		return nil, advice.Errorf("the cluster has no controller; %s shows what is missing",
			advice.Command("cluster status"))
	}
	c, err := load(ctx, s.Client.Broker(int(resp.ControllerID)))
	if err != nil {
		return nil, fmt.Errorf("asking the controller: %w", s.Connection.Explain(err))
	}
	c.Probe(ctx, s)
	return c, nil
}

// brokersOnly returns a request for no topics; nil would mean all.
func brokersOnly() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

func load(ctx context.Context, broker kmsg.Requestor) (*Cluster, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	c := &Cluster{ID: *cmp.Or(resp.ClusterID, new("")), Controller: resp.ControllerID, Partitions: partitions(resp)}
	brokers := map[int32]*Broker{}
	for _, b := range resp.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		brokers[b.NodeID] = &Broker{ID: b.NodeID, Address: &address, Rack: b.Rack, State: Up}
	}
	for _, p := range c.Partitions {
		for _, id := range p.Replicas {
			if brokers[id] == nil {
				brokers[id] = &Broker{ID: id, State: Down}
			}
			if brokers[id].Replicas++; id == p.Leader {
				brokers[id].Leaders++
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		c.Brokers = append(c.Brokers, *brokers[id])
	}
	return c, nil
}

func partitions(resp *kmsg.MetadataResponse) []Partition {
	var internal, others []Partition
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			id := placement.ID{Topic: *cmp.Or(t.Topic, new("")), Partition: p.Partition}
			partition := Partition{
				Partition: placement.Partition{ID: id, Replicas: p.Replicas, ISR: p.ISR}, Leader: p.Leader, Internal: t.IsInternal,
			}
			if slices.Contains(p.OfflineReplicas, p.Leader) {
				partition.Leader = -1
			}
			switch {
			case len(p.Replicas) == 0: // the topic is being created or deleted
			case t.IsInternal:
				internal = append(internal, partition)
			default:
				others = append(others, partition)
			}
		}
	}
	byName := func(a, b Partition) int { return compareIDs(a.ID, b.ID) }
	slices.SortFunc(internal, byName)
	slices.SortFunc(others, byName)
	return append(internal, others...)
}

func compareIDs(a, b placement.ID) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// Probe marks the brokers that do not respond. A broker that was killed stays registered until its session expires.
func (c *Cluster) Probe(ctx context.Context, s *admin.Session) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	c.askBrokers(func(b *Broker) {
		if _, err := brokersOnly().RequestWith(ctx, s.Client.Broker(int(b.ID))); err != nil {
			b.State = Unreachable
		}
	})
}

// askBrokers calls ask for all brokers that are up at the same time, and waits for them.
func (c *Cluster) askBrokers(ask func(*Broker)) {
	var requests sync.WaitGroup
	for i := range c.Brokers {
		if b := &c.Brokers[i]; b.State == Up {
			requests.Go(func() { ask(b) })
		}
	}
	requests.Wait()
}

// Broker returns the broker with an ID, if the cluster knows of it.
func (c *Cluster) Broker(id int32) (Broker, bool) {
	i, ok := slices.BinarySearchFunc(c.Brokers, id, func(b Broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !ok {
		return Broker{}, false
	}
	return c.Brokers[i], true
}

// IsUp reports whether the broker with an ID is up.
func (c *Cluster) IsUp(id int32) bool {
	b, _ := c.Broker(id)
	return b.State == Up
}

// Topics returns the names of the topics, in the order of Partitions.
func (c *Cluster) Topics() []string {
	var names []string
	for _, p := range c.Partitions {
		names = append(names, p.Topic)
	}
	return slices.Compact(names)
}

// ByID returns the partitions by their names.
func (c *Cluster) ByID() map[placement.ID]Partition {
	byID := make(map[placement.ID]Partition, len(c.Partitions))
	for _, p := range c.Partitions {
		byID[p.ID] = p
	}
	return byID
}
