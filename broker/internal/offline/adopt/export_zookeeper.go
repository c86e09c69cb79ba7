package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/storage/handover"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// errKey is a value that zookeeper-shell cannot read.
var errKey = errors.New("cannot be given to zookeeper-shell: it has a quotation mark or a line break in it")

// ToZooKeeper makes the directories ready for an Apache Kafka with ZooKeeper (meta.properties of version 0) and prints
// commands of Kafka's zookeeper-shell that make or replace the nodes it must find. They are written for a ZooKeeper
// that has nothing yet as well as for the one that Kafka had.
func (l *Leave) ToZooKeeper(ctx context.Context, out io.Writer) (Left, error) {
	surveys, id, err := l.look(ctx)
	if err != nil {
		return Left{}, err
	}
	left := Left{ClusterID: id.ClusterID, NodeID: id.BrokerID}
	script, err := l.script(ctx, &left)
	if err != nil {
		return Left{}, err
	}
	l.noteNewerGroups(ctx, surveys, nil, &left)
	if err := l.noteNotInKafka(ctx, true, &left); err != nil || l.DryRun {
		return left, err
	}
	if _, err := io.WriteString(out, script); err != nil {
		return Left{}, err
	}
	for _, s := range surveys {
		if s.Identity.Version == 0 || !s.Clean {
			continue
		}
		s.Identity.Version, s.Identity.DirectoryID = 0, ""
		if err := logdir.WriteIdentity(l.FS, s.Path, s.Identity, l.Now); err != nil {
			return Left{}, err
		}
	}
	return left, handover.Read(l.FS, l.Dirs).MarkExported()
}

// script is the commands: each node is made, which fails where it is there, and then set.
func (l *Leave) script(ctx context.Context, left *Left) (string, error) {
	var b strings.Builder
	put := func(path string, data []byte) error {
		if data == nil {
			fmt.Fprintf(&b, "create %s ''\n", path)
			return nil
		}
		if strings.ContainsAny(string(data), "'\n\r") {
			return fmt.Errorf("node %s: %w", path, errKey)
		}
		fmt.Fprintf(&b, "create %s ''\nset %s '%s'\n", path, path, data)
		return nil
	}
	for _, path := range []string{"/cluster", "/config", "/config/topics", "/brokers", meta.BrokersPath, meta.TopicsPath} {
		if err := put(path, nil); err != nil {
			return "", err
		}
	}
	if err := put(meta.ClusterIDPath, meta.EncodeClusterID(left.ClusterID)); err != nil {
		return "", err
	}
	topics, err := controller.ReadTopics(ctx, l.Tree)
	if err != nil {
		return "", fmt.Errorf("reading the topics: %w", err)
	}
	block, err := l.usedProducerIDs(ctx, topics)
	if err != nil {
		return "", err
	}
	if block.End >= 0 {
		if err := put(meta.ProducerIDBlockPath, block.Encode()); err != nil {
			return "", err
		}
	}
	for _, t := range topics {
		if err := l.topicNodes(ctx, t, put); err != nil {
			return "", err
		}
		noteIgnoredKeys(&t, left)
		left.Topics++
		left.Partitions += len(t.Partitions)
	}
	if err := l.brokerNodes(ctx, &b, left); err != nil {
		return "", err
	}
	if err := l.entityNodes(ctx, put); err != nil {
		return "", err
	}
	if err := l.securityNodes(ctx, put, left); err != nil {
		return "", err
	}
	return b.String(), nil
}

// brokerNodes creates the nodes with the dynamic log settings. It does not replace an existing node, which may hold
// settings that were never imported, such as key stores.
func (l *Leave) brokerNodes(ctx context.Context, script *strings.Builder, left *Left) error {
	for _, scope := range brokerScopes(left.NodeID) {
		keys, err := logSettingsAt(ctx, l.Tree, scope.path)
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			continue
		}
		data := meta.EncodeConfig(keys)
		if slices.Contains(data, '\'') {
			return fmt.Errorf("node %s: %w", scope.path, errKey)
		}
		fmt.Fprintf(script, "create /config/brokers ''\ncreate %s '%s'\n", scope.path, data)
		left.Changed = append(left.Changed, fmt.Sprintf("if ZooKeeper already has %s, it is not replaced; "+
			"before you start Kafka, check that it includes %s", scope.path, data))
	}
	return nil
}

// entityNodes puts the quotas and credentials of users, clients and addresses.
func (l *Leave) entityNodes(ctx context.Context, put func(path string, data []byte) error) error {
	all, err := controller.ReadEntities(ctx, l.Tree)
	if err != nil {
		return fmt.Errorf("reading the quotas: %w", err)
	}
	for _, e := range all {
		for i, c := range e.Path[1:] { // what is above, /config/users/U/clients for one
			if c == '/' {
				if err := put(e.Path[:i+1], nil); err != nil {
					return err
				}
			}
		}
		if err := put(e.Path, meta.EncodeConfig(e.Keys)); err != nil {
			return err
		}
	}
	return nil
}

// topicNodes puts the nodes of a topic as they are in the tree, which has Kafka's own schema.
func (l *Leave) topicNodes(ctx context.Context, t controller.Topic, put func(path string, data []byte) error) error {
	paths := []string{meta.TopicConfigPath(t.Name), meta.TopicPath(t.Name), meta.PartitionsPath(t.Name)}
	for n := range t.Partitions {
		paths = append(paths, meta.PartitionPath(t.Name, int32(n)), meta.PartitionStatePath(t.Name, int32(n)))
	}
	for _, path := range paths {
		data, _, err := l.Tree.Get(ctx, path)
		if errors.Is(err, meta.ErrNoNode) {
			continue
		}
		if err != nil {
			return err
		}
		if len(data) == 0 {
			data = nil
		}
		if err := put(path, slices.Clone(data)); err != nil {
			return err
		}
	}
	return nil
}
