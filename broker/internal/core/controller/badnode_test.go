package controller

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"gregor/internal/meta"
)

// TestBadNodes: what a tool wrote badly into a shared tree is left out, and the rest is there. In a tree of one's own it is damage.
func TestBadNodes(t *testing.T) {
	for path, lost := range map[string]string{
		meta.TopicPath("bad"):             "topic",
		meta.TopicConfigPath("bad"):       "topic",
		meta.PartitionStatePath("bad", 1): "topic",
		meta.BrokersPath + "/9":           "",
		meta.BrokersPath + "/nine":        "",
		"/config/users/bad":               "",
		Groups.ConfigPath("bad"):          "",
		ClientMetrics.ConfigPath("bad"):   "",
	} {
		t.Run(path, func(t *testing.T) {
			tree := openTree(t, treeFile(t))
			first := startOn(t, tree)
			first.mustCreate(t, "bad", 2)
			first.mustCreate(t, "good", 2)
			err := first.replaceConfig(t.Context(), "/config/users/good", map[string]string{"producer_byte_rate": "1"})
			must(t, err)
			for _, kind := range []ResourceKind{Groups, ClientMetrics} {
				must(t, first.replaceConfig(t.Context(), kind.ConfigPath("good"), map[string]string{"interval.ms": "1000"}))
			}
			op := meta.SetOp(path, []byte(`{"version":1,"part`), meta.AnyVersion)
			if !exists(t, tree, path) {
				op = meta.CreateOp(path, []byte(`{"version":1,"part`), meta.Persistent)
			}
			must(t, tree.Multi(t.Context(), op))

			found, err := everything(t, first)
			if !errors.Is(err, meta.ErrBadNode) {
				t.Errorf("not damage in a tree of one's own: %q, %v", found, err)
			}
			conf := testConfig()
			conf.Shared = true
			c, err := Open(t.Context(), tree, conf)
			must(t, err)
			found, err = everything(t, c)
			want := []string{"bad", "good", "broker 1", "/config/users/good", "groups good", "client-metrics good"}
			if lost == "topic" {
				want = want[1:]
			}
			if err != nil || !slices.Equal(found, want) {
				t.Errorf("there are %q, not %q: %v", found, want, err)
			}
		})
	}
}

// everything names what a controller finds.
func everything(t *testing.T, c *Controller) (names []string, err error) {
	topics, err := c.Load(t.Context())
	for i := range topics {
		names = append(names, topics[i].Name)
	}
	slices.Sort(names)
	brokers, failed := c.Brokers(t.Context())
	if len(brokers) == 1 {
		names = append(names, "broker 1")
	}
	entities, failed2 := c.Entities(t.Context())
	for _, e := range entities {
		names = append(names, e.Path)
	}
	err = errors.Join(err, failed, failed2)
	for _, kind := range []ResourceKind{Groups, ClientMetrics} {
		all, failed := c.Resources(t.Context(), kind)
		for name := range maps.Keys(all) {
			names = append(names, string(kind)+" "+name)
		}
		err = errors.Join(err, failed)
	}
	return names, err
}

// TestBadTopicName: a topic that a tool gave a name which cannot be is left out of a shared tree. It is said once, not at each look.
func TestBadTopicName(t *testing.T) {
	tree := openTree(t, treeFile(t))
	startOn(t, tree).mustCreate(t, "good", 1)
	for _, name := range []string{"a b", "näme", strings.Repeat("x", 250)} {
		must(t, tree.Multi(t.Context(), meta.CreateOp(meta.TopicPath(name), []byte(`{"version":1,"partitions":{"0":[1]}}`), meta.Persistent)))
	}
	var said bytes.Buffer
	conf := testConfig()
	conf.Shared, conf.Logger = true, slog.New(slog.NewTextHandler(&said, nil))
	c, err := Open(t.Context(), tree, conf)
	must(t, err)
	for range 3 {
		topics, err := c.Load(t.Context())
		if err != nil || len(topics) != 1 || topics[0].Name != "good" {
			t.Errorf("topics are %+v: %v", topics, err)
		}
	}
	if n := strings.Count(said.String(), "left out"); n != 3 {
		t.Errorf("said %d times, not once for each of 3:\n%s", n, &said)
	}
}

// TestEpochDeleted: a controller is elected although /controller_epoch was deleted, with an epoch above all that was heard of.
func TestEpochDeleted(t *testing.T) {
	tree := openTree(t, treeFile(t))
	conf := testConfig()
	conf.Shared = true
	c, err := Open(t.Context(), tree, conf)
	must(t, err)
	must(t, c.Register(t.Context(), conf.Endpoints))
	c.Heard(20)
	must(t, tree.Multi(t.Context(), meta.DeleteOp(meta.ControllerEpochPath, meta.AnyVersion)))
	if who, err := c.Elect(t.Context()); err != nil || who != conf.BrokerID || c.Epoch() != 21 {
		t.Errorf("controller %d, epoch %d: %v", who, c.Epoch(), err)
	}
	// The seat counts: what the controller writes is checked against the new node.
	c.mustCreate(t, "a", 1)
}
