package consume

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// listBounds returns the selected partitions with their present bounds. If it succeeds, it has updated r.topics.
func (r *Reader) listBounds(ctx context.Context) ([]changes.Partition, error) {
	topics, err := r.listTopics(ctx)
	if err != nil {
		return nil, err
	}
	var partitions []changes.Partition
	for name, topic := range topics {
		numbers, err := changes.PartitionNumbers(name, len(topic.Partitions), r.Partitions...)
		if err != nil {
			return nil, err
		}
		for _, n := range numbers {
			id := placement.ID{Topic: name, Partition: n}
			partitions = append(partitions, changes.Partition{ID: id, Leader: topic.Partitions[n].Leader})
		}
	}
	if err := changes.ReadBounds(ctx, admin.Transport{Client: r.control}, partitions, !r.Uncommitted); err != nil {
		return nil, err
	}
	r.topics = topics
	return partitions, nil
}

// listTopics returns the selected topics. Those of a selection with an end are chosen only once.
func (r *Reader) listTopics(ctx context.Context) (kadm.TopicDetails, error) {
	names, byPattern := r.Topics, len(r.Patterns) > 0
	if r.to != nil {
		names, byPattern = r.topics.Names(), false
	}
	var listed kadm.TopicDetails
	var err error
	if byPattern {
		if listed, err = r.admin.ListTopicsWithInternal(ctx); err != nil {
			return nil, err
		}
	} else if len(names) > 1 {
		listed, _ = r.admin.ListTopicsWithInternal(ctx, names...) // connect.Topic explains what is missing
	}
	topics := kadm.TopicDetails{}
	for name, topic := range listed {
		if byPattern && r.matches(name) && !topic.IsInternal && !isUnknownTopic(topic.Err) {
			if topic.Err != nil {
				return nil, connect.TopicError(name, topic.Err)
			}
			topics[name] = topic
		}
	}
	for _, name := range names {
		topic, ok := listed[name]
		if !ok || topic.Err != nil {
			if topic, err = connect.Topic(ctx, r.admin, name); err != nil {
				return nil, err
			}
		}
		topics[name] = topic
	}
	return topics, nil
}

func (s *Selection) matches(topic string) bool {
	return slices.ContainsFunc(s.Patterns, func(p *regexp.Regexp) bool { return p.MatchString(topic) })
}

// followsMatch reports whether a topic is read only for as long as it exists.
func (s *Selection) followsMatch(topic string) bool {
	return !s.To.IsSet() && s.matches(topic) && !slices.Contains(s.Topics, topic)
}

// checkMatches tells the user of a pattern that matches nothing, which is more often a mistake than not.
func (r *Reader) checkMatches() error {
	if len(r.topics) > 0 {
		return nil
	}
	err := advice.Errorf("no topic matches %s (%s shows the topics)", r.Patterns[0], advice.Command("topic list"))
	if r.To.IsSet() {
		return err
	}
	r.warn(fmt.Errorf("%w; waiting for one", err))
	return nil
}

// followTopics tells the client of the topics that have come or gone since before.
func (r *Reader) followTopics(before kadm.TopicDetails) {
	var gone, added []string
	for name, topic := range before {
		if now, ok := r.topics[name]; r.followsMatch(name) && (!ok || now.ID != topic.ID) {
			r.warn(fmt.Errorf("topic %q has been deleted", name))
			r.cursors.forget(func(p partitionID) bool { return p.topic == name })
			gone = append(gone, name)
		}
	}
	for name := range r.topics {
		if !before.Has(name) || slices.Contains(gone, name) {
			added = append(added, name)
		}
	}
	if len(gone) > 0 {
		r.client.AllowRebalance() // the purge waits for a group to give the partitions up
		r.client.PurgeTopicsFromConsuming(gone...)
	}
	if r.groupName() != "" {
		r.client.AddConsumeTopics(added...)
	}
}

// subject names what is being read, for an error.
func (r *Reader) subject() string {
	if names := r.topics.Names(); len(names) == 1 {
		return fmt.Sprintf("topic %q", names[0])
	}
	return "one of the topics"
}

func isUnknownTopic(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID)
}
