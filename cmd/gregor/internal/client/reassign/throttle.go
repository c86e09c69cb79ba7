package reassign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/internal/placement"
)

const (
	leaderRateKey   = "leader.replication.throttled.rate"
	followerRateKey = "follower.replication.throttled.rate"

	// everyReplica as a topic's list is an operator's standing choice, which moves neither replace nor remove.
	everyReplica = "*"

	// minRate catches a forgotten unit: at 50 bytes per second, no move would ever finish.
	minRate = 1000
)

// Rate is the value of --throttle: bytes per second for each broker, or 0 for no limit.
type Rate int64

// Set implements pflag.Value.
func (r *Rate) Set(value string) error {
	n, err := humanize.ParseBytes(strings.TrimSuffix(value, "/s"))
	if err != nil || n < minRate || n > math.MaxInt64 {
		return errors.New("must be bytes per second, at least 1KB, such as 50MB or 1GiB")
	}
	*r = Rate(n)
	return nil
}

// String implements pflag.Value.
func (r *Rate) String() string { return strconv.FormatInt(int64(*r), 10) }

// Type implements pflag.Value.
func (r *Rate) Type() string { return "rate" }

// Throttle limits the traffic of the moves with the settings that kafka-reassign-partitions uses, so that either tool
// can remove them. It does nothing if rate is 0.
func Throttle(ctx context.Context, s *admin.Session, rate Rate, moves []placement.Move) error {
	lists, brokers := throttledReplicas(moves)
	if rate == 0 || len(lists) == 0 {
		return nil
	}
	c, settings, err := load(ctx, s)
	if err != nil {
		return err
	}
	var topics, rates []resource
	for topic, byKey := range lists {
		values := map[string]*string{}
		for key, list := range byKey {
			if settings[topic].Throttled[key] != everyReplica {
				values[key] = new(strings.Join(list, ","))
			}
		}
		topics = append(topics, newResource(kmsg.ConfigResourceTypeTopic, topic, values))
	}
	for id := range brokers {
		if c.IsUp(id) {
			rates = append(rates, brokerRates(id, new(rate.String())))
		}
	}
	// The lists are set first and removed last, because they are how Unthrottle recognizes a throttle.
	if err := alter(ctx, s, topics, rates); err != nil {
		return fmt.Errorf("setting the throttle: %w", err)
	}
	return nil
}

// throttledReplicas returns the entries of each topic's two lists, and the brokers that they name. Any of the old
// replicas may come to lead, so all of them are throttled as leaders.
func throttledReplicas(moves []placement.Move) (lists map[string]map[string][]string, brokers map[int32]bool) {
	lists, brokers = map[string]map[string][]string{}, map[int32]bool{}
	add := func(m placement.Move, key string, ids []int32) {
		if lists[m.Topic] == nil {
			lists[m.Topic] = map[string][]string{}
		}
		for _, id := range ids {
			lists[m.Topic][key] = append(lists[m.Topic][key], fmt.Sprintf("%d:%d", m.Partition, id))
			brokers[id] = true
		}
	}
	for _, m := range moves {
		if added := m.Added(); len(added) > 0 {
			add(m, topology.LeaderThrottledKey, m.From)
			add(m, topology.FollowerThrottledKey, added)
		}
	}
	return lists, brokers
}

// Throttled returns the sorted names of the topics that have the throttle of a reassignment.
func Throttled(settings map[string]topology.Settings) []string {
	var topics []string
	for topic, s := range settings {
		if len(removals(s)) > 0 {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}

func removals(s topology.Settings) map[string]*string {
	values := map[string]*string{}
	for key, list := range s.Throttled {
		if list != everyReplica {
			values[key] = nil
		}
	}
	return values
}

// Unthrottle removes the throttle of reassignments from all topics and brokers, unless a move is still in progress. It
// reports whether it has removed one.
func Unthrottle(ctx context.Context, s *admin.Session) (removed bool, err error) {
	if removed, err = unthrottle(ctx, s); err != nil {
		return false, fmt.Errorf("removing the throttle: %w; run gregor cluster wait to try again",
			s.Connection.Explain(err))
	}
	return removed, nil
}

func unthrottle(ctx context.Context, s *admin.Session) (removed bool, err error) {
	running, err := admin.Within(ctx, s, func(ctx context.Context) ([]placement.Move, error) {
		return topology.Reassignments(ctx, s)
	})
	if err != nil || len(running) > 0 {
		return false, err
	}
	c, settings, err := load(ctx, s)
	if err != nil {
		return false, err
	}
	var topics, rates []resource
	for _, topic := range Throttled(settings) {
		topics = append(topics, newResource(kmsg.ConfigResourceTypeTopic, topic, removals(settings[topic])))
	}
	if len(topics) == 0 {
		return false, nil
	}
	for _, b := range c.Brokers {
		if b.State == topology.Up { // on the others, a rate has no effect without the lists
			rates = append(rates, brokerRates(b.ID, nil))
		}
	}
	return true, alter(ctx, s, rates, topics)
}

func load(ctx context.Context, s *admin.Session) (*topology.Cluster, map[string]topology.Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Connection.Timeout)
	defer cancel()
	c, err := topology.Load(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	c.Probe(ctx, s)
	settings, err := topology.ReadSettings(ctx, s, c.Topics())
	return c, settings, err
}

type resource = kmsg.IncrementalAlterConfigsRequestResource

// newResource sets the keys to the values, and removes those whose value is nil.
func newResource(kind kmsg.ConfigResourceType, name string, values map[string]*string) resource {
	r := resource{ResourceType: kind, ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		op := kmsg.IncrementalAlterConfigOpSet
		if values[key] == nil {
			op = kmsg.IncrementalAlterConfigOpDelete
		}
		r.Configs = append(r.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: op, Value: values[key]})
	}
	return r
}

func brokerRates(id int32, rate *string) resource {
	return newResource(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)),
		map[string]*string{leaderRateKey: rate, followerRateKey: rate})
}

// alter changes the groups of resources in order.
func alter(ctx context.Context, s *admin.Session, groups ...[]resource) error {
	for _, resources := range groups {
		for chunk := range slices.Chunk(resources, partitionsPerRequest) {
			if err := alterOnce(ctx, s, chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

func alterOnce(ctx context.Context, s *admin.Session, resources []resource) error {
	ctx, cancel := context.WithTimeout(ctx, s.Connection.Timeout)
	defer cancel()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = resources
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("%s %s: %w", strings.ToLower(r.ResourceType.String()), r.ResourceName,
				admin.BrokerError(err, *cmp.Or(r.ErrorMessage, new(""))))
		}
	}
	return nil
}
