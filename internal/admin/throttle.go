package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/units"
	"gregor/internal/protocol/placement"
)

// The keys of a broker that limit the copying of throttled replicas.
const (
	LeaderRateKey   = "leader.replication.throttled.rate"
	FollowerRateKey = "follower.replication.throttled.rate"
)

const (
	// everyReplica as a topic's list is an operator's standing choice, which moves neither replace nor remove.
	everyReplica = "*"

	// minRate catches a forgotten unit: at 50 bytes per second, no move would ever finish.
	minRate = 1000
)

// ParseRate reads a throttle such as 50MB, and returns bytes per second.
func ParseRate(text string) (int64, error) {
	n, err := units.ParseRate(text)
	if err != nil || n < minRate {
		return 0, errors.New("must be bytes per second, at least 1KB, such as 50MB or 1GiB")
	}
	return n, nil
}

// Throttle limits the traffic of the moves on each of the running brokers that takes part. It uses the settings that
// kafka-reassign-partitions uses, so that either tool can remove them.
func Throttle(ctx context.Context, c Cluster, rate int64, moves []placement.Move, running []int32) error {
	lists, involved := throttledReplicas(moves)
	settings, err := ReadReplication(ctx, c, Target{}, slices.Collect(maps.Keys(lists)))
	if err != nil {
		return err
	}
	var changes []SettingsChange
	for topic, byKey := range lists {
		values := map[string]*string{}
		for key, list := range byKey {
			if settings[topic].throttled[key] != everyReplica {
				values[key] = new(strings.Join(list, ","))
			}
		}
		changes = append(changes, NewSettingsChange(kmsg.ConfigResourceTypeTopic, topic, values))
	}
	// The lists are set first and removed last, because they are how Unthrottle recognizes a throttle.
	if err := alterSettings(ctx, c, Target{}, changes...); err != nil {
		return err
	}
	brokers := slices.DeleteFunc(slices.Clone(running), func(id int32) bool { return !involved[id] })
	return setRates(ctx, c, brokers, new(strconv.FormatInt(rate, 10)))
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
			add(m, LeaderListKey, m.From)
			add(m, FollowerListKey, added)
		}
	}
	return lists, brokers
}

// Throttled returns the sorted names of the topics that have the throttle of a reassignment.
func Throttled(settings map[string]Replication) []string {
	topics := slices.Sorted(maps.Keys(settings))
	return slices.DeleteFunc(topics, func(topic string) bool { return len(settings[topic].removals()) == 0 })
}

// IsThrottleOfMoves reports whether a setting of a topic is to be removed when the moves have ended.
func IsThrottleOfMoves(key, value string) bool {
	return (key == LeaderListKey || key == FollowerListKey) && value != "" && value != everyReplica
}

func (r Replication) removals() map[string]*string {
	values := map[string]*string{}
	for key, list := range r.throttled {
		if IsThrottleOfMoves(key, list) {
			values[key] = nil
		}
	}
	return values
}

// Unthrottle removes the throttle of reassignments from all topics and from the running brokers, unless a move is still
// in progress. On the other brokers, a rate has no effect without the lists. It reports whether there was a throttle.
func Unthrottle(ctx context.Context, c Cluster, running []int32) (removed bool, err error) {
	if moves, err := MovesInProgress(ctx, c); err != nil || len(moves) > 0 {
		return false, err
	}
	metadata, err := request[*kmsg.MetadataResponse](ctx, c, Target{}, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return false, err
	}
	var topics []string
	for _, t := range metadata.Topics {
		topics = append(topics, *cmp.Or(t.Topic, new("")))
	}
	settings, err := ReadReplication(ctx, c, Target{}, topics)
	if err != nil {
		return false, err
	}
	var changes []SettingsChange
	for _, topic := range Throttled(settings) {
		changes = append(changes, NewSettingsChange(kmsg.ConfigResourceTypeTopic, topic, settings[topic].removals()))
	}
	if len(changes) == 0 {
		return false, nil
	}
	if err := setRates(ctx, c, running, nil); err != nil {
		return false, err
	}
	return true, alterSettings(ctx, c, Target{}, changes...)
}

func setRates(ctx context.Context, c Cluster, brokers []int32, rate *string) error {
	values := map[string]*string{LeaderRateKey: rate, FollowerRateKey: rate}
	for _, id := range brokers {
		change := NewSettingsChange(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)), values)
		if err := alterSettings(ctx, c, Target{Role: Owner, Broker: id}, change); err != nil {
			return err
		}
	}
	return nil
}
