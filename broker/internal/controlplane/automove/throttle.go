package automove

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/internal/admin"
	"gregor/internal/meta"
)

// editConfig changes a configuration node, and writes it only if it has changed. A topic may have been deleted.
func (r *run) editConfig(ctx context.Context, path string, edit func(keys map[string]string) error) error {
	err := r.Metadata.UpdateConfig(ctx, path, func(stored map[string]string, u controller.ConfigUpdate) error {
		keys := map[string]string{}
		maps.Copy(keys, stored)
		if err := edit(keys); err != nil || maps.Equal(keys, stored) {
			return err
		}
		return u.Store(keys)
	})
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("changing the throttle in %s: %w", path, err)
	}
	return nil
}

func entries(list string) []string {
	return strings.FieldsFunc(list, func(c rune) bool { return c == ',' || c == ' ' })
}

// throttle stores the moves that are about to start, and then adds their replicas to the lists of their topics.
func (r *run) throttle(ctx context.Context, changes []Change) error {
	byTopic := map[string][]*move{}
	for _, c := range changes {
		if m := r.recorded(c.ID); len(m.Added()) > 0 {
			byTopic[c.Topic] = append(byTopic[c.Topic], m)
		}
	}
	topics := slices.Sorted(maps.Keys(byTopic))
	for _, topic := range topics { // this pass only reads, so that the state is written once
		if err := r.editConfig(ctx, meta.TopicConfigPath(topic), func(keys map[string]string) error {
			for _, m := range byTopic[topic] {
				m.claim(keys, admin.LeaderListKey, m.From) // any of the old replicas may come to lead
				m.claim(keys, admin.FollowerListKey, m.Added())
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	if err := r.syncRates(ctx); err != nil {
		return err
	}
	for _, topic := range topics {
		if err := r.editConfig(ctx, meta.TopicConfigPath(topic), func(keys map[string]string) error {
			for _, m := range byTopic[topic] {
				for key, own := range m.Throttled {
					if list := entries(keys[key]); !slices.Contains(list, "*") {
						keys[key] = strings.Join(append(list, without(own, list...)...), ",")
					}
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// claim notes the entries for the brokers that a list does not cover yet.
func (m *move) claim(keys map[string]string, key string, brokers []int32) {
	covered := slices.Concat(entries(keys[key]), m.Throttled[key])
	for _, id := range brokers {
		if entry := fmt.Sprintf("%d:%d", m.Partition, id); !slices.Contains(covered, entry) && !slices.Contains(covered, "*") {
			if m.Throttled == nil {
				m.Throttled = map[string][]string{}
			}
			m.Throttled[key] = append(m.Throttled[key], entry)
		}
	}
}

// unthrottle removes the entries of moves that have ended.
func (r *run) unthrottle(ctx context.Context, v *view, ended []move) error {
	byTopic := map[string][]move{}
	for _, m := range ended {
		if len(m.Throttled) > 0 {
			byTopic[m.Topic] = append(byTopic[m.Topic], m)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		if err := r.editConfig(ctx, meta.TopicConfigPath(topic), func(keys map[string]string) error {
			for _, m := range byTopic[topic] {
				if p := v.byID[m.ID]; p != nil && p.moving() && m.sharesThrottle(keys) {
					continue // the operator's tool removes the lists when it has finished
				}
				for key, own := range m.Throttled {
					if keys[key] = strings.Join(without(entries(keys[key]), own...), ","); keys[key] == "" {
						delete(keys, key)
					}
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// sharesThrottle reports whether someone else has throttled a new replica of the partition.
func (m *move) sharesThrottle(keys map[string]string) bool {
	others := without(entries(keys[admin.FollowerListKey]), m.Throttled[admin.FollowerListKey]...)
	return slices.ContainsFunc(others, func(entry string) bool { return strings.HasPrefix(entry, fmt.Sprint(m.Partition, ":")) })
}

// syncRates sets the rates while there are moves, and removes them afterwards. A rate that an operator has set stays.
// They go into the default configuration of the brokers, because the tools of operators set theirs for each broker,
// which takes precedence.
func (r *run) syncRates(ctx context.Context) error {
	wanted := ""
	if len(r.state.Moves) > 0 {
		wanted = strconv.FormatInt(r.settings.rate, 10)
	}
	if wanted == r.rate && (wanted != "" || len(r.state.Rates) == 0) {
		return nil
	}
	r.rate = ""
	path := controller.BrokerConfigPath(controller.ClusterDefault)
	// The old rates go before the state forgets them, and the new ones come after it has them.
	if err := r.editConfig(ctx, path, func(keys map[string]string) error {
		maps.DeleteFunc(keys, func(key, value string) bool { return value != wanted && r.state.Rates[key] == value })
		return nil
	}); err != nil {
		return err
	}
	maps.DeleteFunc(r.state.Rates, func(_, value string) bool { return value != wanted })
	if err := r.editConfig(ctx, path, func(keys map[string]string) error {
		for _, key := range []string{admin.LeaderRateKey, admin.FollowerRateKey} {
			if _, set := keys[key]; !set && wanted != "" {
				if r.state.Rates == nil {
					r.state.Rates = map[string]string{}
				}
				keys[key], r.state.Rates[key] = wanted, wanted
			}
		}
		return r.save(ctx)
	}); err != nil {
		return err
	}
	r.rate = wanted
	return nil
}
