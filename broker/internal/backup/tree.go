package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// NumberNode is the node of the metadata tree that has the number of the last backup.
const NumberNode = "/gregor/backup"

// RetiredSchemaIDsNode is the parent of the nodes with the schema ids that must not be given out again.
const RetiredSchemaIDsNode = "/gregor/retired-schema-ids"

// Tree has the data of metadata nodes by their paths. Parents without data may be missing.
type Tree map[string][]byte

func (t Tree) encode() []byte {
	records := make([]Record, 0, len(t))
	for _, path := range slices.Sorted(maps.Keys(t)) {
		records = append(records, Record{Key: []byte(path), Value: t[path]})
	}
	return encodeRecords(records)
}

// Topics returns the assignments of the topics that are not being deleted.
func (t Tree) Topics() (map[string]meta.TopicNode, error) {
	topics := map[string]meta.TopicNode{}
	for path, data := range t {
		name, ok := strings.CutPrefix(path, meta.TopicsPath+"/")
		if !ok || strings.Contains(name, "/") {
			continue
		}
		if _, deleting := t[meta.DeleteTopicPath(name)]; deleting {
			continue
		}
		var err error
		if topics[name], err = meta.DecodeTopic(data); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return topics, nil
}

// Config returns the keys of a configuration node, which may be missing.
func (t Tree) Config(path string) (map[string]string, error) {
	if len(t[path]) == 0 {
		return map[string]string{}, nil
	}
	keys, err := meta.DecodeConfig(t[path])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return keys, nil
}

// included names what goes into the bucket, so that a new kind of node with a secret stays out until it is added here.
// The rest is about brokers that a restored cluster does not have, or is a secret.
func included(path string) bool {
	if strings.HasPrefix(path, "/config/brokers/") {
		return path == meta.DefaultBrokerConfigPath
	}
	return slices.ContainsFunc([]string{
		meta.TopicsPath, meta.DeleteTopicsPath, meta.ProducerIDBlockPath, metatree.FoundedPath, "/config",
		"/kafka-acl", "/kafka-acl-extended", "/gregor/acls", "/gregor/features", RetiredSchemaIDsNode,
		"/gregor/declared-access", restoredNode, protection.Path,
	}, func(root string) bool {
		rest, ok := strings.CutPrefix(path, root)
		return ok && (rest == "" || rest[0] == '/')
	})
}

func readTreeOnce(ctx context.Context, from meta.Tree) (Tree, error) {
	nodes, err := metamove.Read(ctx, from)
	if err != nil {
		return nil, err
	}
	tree := Tree{}
	for _, n := range nodes {
		if included(n.Path) {
			tree[n.Path] = n.Data
		}
	}
	keys, err := tree.Config(meta.DefaultBrokerConfigPath)
	if len(keys) > 0 {
		maps.DeleteFunc(keys, func(name, _ string) bool { return config.IsSecret(name) })
		tree[meta.DefaultBrokerConfigPath] = meta.EncodeConfig(keys)
	}
	return tree, err
}

// readTree reads until it has seen the same twice, counting the part with the key previous, because a tree cannot be
// read at one instant. A tree that never rests is taken as it was read, which is better than no backup.
func readTree(ctx context.Context, from meta.Tree, previous string) (Tree, error) {
	tree, err := readTreeOnce(ctx, from)
	if err != nil || strings.HasSuffix(previous, partSuffix(tree.encode())) {
		return tree, err
	}
	for range 3 {
		before := tree
		if tree, err = readTreeOnce(ctx, from); err != nil || maps.EqualFunc(before, tree, bytes.Equal) {
			break
		}
	}
	return tree, err
}

func encodeNumber(number int64) []byte { return strconv.AppendInt(nil, number, 10) }

// WasMade reports whether a cluster has ever stored a backup.
func WasMade(ctx context.Context, tree meta.Tree) bool {
	data, _, err := tree.Get(ctx, NumberNode)
	return err == nil && !bytes.Equal(data, encodeNumber(0))
}

// readNumber creates the node if it is missing.
func readNumber(ctx context.Context, tree meta.Tree) (number int64, version int32, err error) {
	if err := metatree.Sync(ctx, tree); err != nil {
		return 0, 0, err
	}
	number, version, err = getNumber(ctx, tree)
	if errors.Is(err, meta.ErrNoNode) {
		return 0, 0, metatree.Ensure(ctx, tree, NumberNode, encodeNumber(0))
	}
	return number, version, err
}

func getNumber(ctx context.Context, tree meta.Tree) (number int64, version int32, err error) {
	data, version, err := tree.Get(ctx, NumberNode)
	if err == nil {
		number, err = strconv.ParseInt(string(data), 10, 64)
	}
	return number, version, err
}
