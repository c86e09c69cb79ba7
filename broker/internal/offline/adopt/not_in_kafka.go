package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/admin/inventory"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/internal/protocol/topickey"
)

// NotInKafka describes the state in a cluster's metadata that Apache Kafka would not serve, in one line for each kind.
func NotInKafka(ctx context.Context, tree meta.Tree, withZooKeeper bool) (lines []string, err error) {
	topics, err := tree.Children(ctx, meta.TopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	found := map[inventory.Kind][]string{}
	for _, topic := range topics {
		keys, err := settingsAt(ctx, tree, meta.TopicConfigPath(topic))
		if err != nil {
			return nil, err
		}
		if topic == systemtopic.Schemas {
			found[inventory.Schemas] = []string{topic}
		}
		if config.DeliveryOf(keys).To != "" {
			found[inventory.Deliveries] = append(found[inventory.Deliveries], topic)
		}
		for key := range keys {
			if onlyInGregor(key) {
				found[inventory.TopicSettings] = append(found[inventory.TopicSettings], key+" of "+topic)
			}
		}
	}
	var groups kraft.Wanted
	if err := (&Leave{Tree: tree}).wantGroups(ctx, &groups); err != nil {
		return nil, err
	}
	for id, keys := range groups.GroupConfigs {
		for key := range keys {
			if withZooKeeper || onlyInGregor(key) {
				found[inventory.GroupSettings] = append(found[inventory.GroupSettings], fmt.Sprintf("%s of %q", key, id))
			}
		}
	}
	for _, kind := range inventory.Kinds() {
		if names := found[kind]; len(names) > 0 {
			slices.Sort(names)
			lines = append(lines, inventory.Of(kind, inventory.Export).Sentence+": "+strings.Join(names, ", "))
		}
	}
	return lines, nil
}

// onlyInGregor leaves out the keys in which the mirror keeps its own notes, since no user has set them.
func onlyInGregor(key string) bool {
	return strings.HasPrefix(key, "gregor.") && !topickey.IsMirror(key)
}

func (l *Leave) noteNotInKafka(ctx context.Context, withZooKeeper bool, left *Left) error {
	lines, err := NotInKafka(ctx, l.Tree, withZooKeeper)
	left.Changed = append(left.Changed, lines...)
	return err
}
