package controller

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
)

// openTree opens a tree in a file, which may be reopened after its Close.
func openTree(t testing.TB, path string) meta.Tree {
	t.Helper()
	tree, err := meta.OpenLocal(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return tree
}

func treeFile(t testing.TB) string { return filepath.Join(t.TempDir(), meta.FileName) }

func testConfig() Config {
	return Config{
		BrokerID:  1,
		Endpoints: []Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 9092}},
		Now:       func() time.Time { return time.UnixMilli(1700000000123) },
	}
}

// startOn starts a controller on a tree.
func startOn(t testing.TB, tree meta.Tree) *Controller {
	t.Helper()
	c, err := Start(t.Context(), tree, testConfig())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// start makes a controller on a tree of its own.
func start(t testing.TB) *Controller {
	t.Helper()
	return startOn(t, openTree(t, treeFile(t)))
}

// reload closes the controller's tree, opens its file again and starts there, as a new process does.
func reload(t testing.TB, tree meta.Tree, path string) (*Controller, meta.Tree) {
	t.Helper()
	if err := tree.Close(); err != nil {
		t.Fatal(err)
	}
	tree = openTree(t, path)
	return startOn(t, tree), tree
}

func (c *Controller) mustLoad(t testing.TB) []Topic {
	t.Helper()
	topics, err := c.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return topics
}

func (c *Controller) mustCreate(t testing.TB, name string, partitions int32) Topic {
	t.Helper()
	topic, err := c.create(t.Context(), name, partitions, map[string]string{"retention.ms": "5"})
	if err != nil {
		t.Fatal(err)
	}
	return topic
}

// get reads a node as text.
func get(t testing.TB, tree meta.Tree, path string) string {
	t.Helper()
	data, _, err := tree.Get(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func exists(t testing.TB, tree meta.Tree, path string) bool {
	t.Helper()
	_, _, err := tree.Get(t.Context(), path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		t.Fatal(err)
	}
	return err == nil
}

// addPartitions appends partitions with the given replicas, which all live.
func addPartitions(t *Topic, replicas ...[]int32) {
	for _, r := range replicas {
		p := Partition{Replicas: r}
		p.SetFirstLeader(r)
		t.Partitions = append(t.Partitions, p)
	}
}

// newTopic plans a topic whose only replicas are on broker 1.
func newTopic(name string, partitions int32, own map[string]string) *Topic {
	t := &Topic{Name: name, ID: NewID(), Config: map[string]string{}}
	maps.Copy(t.Config, own)
	for range partitions {
		addPartitions(t, []int32{1})
	}
	return t
}

// store stores topics as they are.
func (c *Controller) store(ctx context.Context, topics ...*Topic) error {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return c.CreateTopics(ctx, names, func(map[string]struct{}) ([]*Topic, error) { return topics, nil })
}

func (c *Controller) create(ctx context.Context, name string, partitions int32, own map[string]string) (Topic, error) {
	t := newTopic(name, partitions, own)
	err := c.store(ctx, t)
	return *t, err
}

// growByOne adds a partition on broker 1.
func (c *Controller) growByOne(ctx context.Context, name string) (Topic, error) {
	return c.GrowTopic(ctx, name, false, func(t *Topic) error {
		addPartitions(t, []int32{1})
		return nil
	})
}

// replaceConfig stores keys at path, whatever the node holds.
func (c *Controller) replaceConfig(ctx context.Context, path string, keys map[string]string) error {
	return c.UpdateConfig(ctx, path, func(_ map[string]string, u ConfigUpdate) error { return u.Store(keys) })
}

// wantRefusal checks an error against Kafka's code and text.
func wantRefusal(t *testing.T, err error, code *kerr.Error, message string) {
	t.Helper()
	var refused *Error
	if !errors.As(err, &refused) || refused.Kafka != code || refused.Message != message || !errors.Is(err, code) {
		t.Errorf("got %v, want %s: %q", err, code.Message, message)
	}
}
