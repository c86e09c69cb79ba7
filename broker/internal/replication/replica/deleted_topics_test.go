package replica_test

import (
	"log/slog"
	"path/filepath"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// The topic is deleted after the starting broker has read the metadata, and a request about it arrives late.
func TestOldNewsDoesNotBringADeletedTopicBack(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		ctx, deleted := t.Context(), topic("t", 1, alone(self))
		n.start(deleted)
		tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
		must(t, err)
		defer tree.Close()
		ops, err := metanode.TombstoneOps(ctx, tree, self, []metanode.Tombstone{{Topic: deleted.Name, ID: deleted.ID}})
		must(t, err)
		must(t, tree.Multi(ctx, ops...))
		want := func(when string, exists bool) {
			t.Helper()
			if known, stored := n.Catalog().ByName("t") != nil, n.hasDirectory("t", 0); known != exists || stored != exists {
				t.Errorf("%s, in the catalog: %t, on the disk: %t, want %t", when, known, stored, exists)
			}
		}

		n.Manager = replica.NewManager(replica.NewCatalog(), n.currentSettings, slog.New(slog.DiscardHandler))
		n.Connect(n.peers())
		n.UseTombstones(tree)
		must(t, n.Open(ctx, self, n.dirs, n.readConfig, []controller.Topic{deleted}))
		want("after the start", false)
		n.apply(replica.UpdateOf(&deleted))
		want("after a late request", false)

		// A controller that does not delete topics has taken the deletion back.
		node := meta.TopicNode{ID: deleted.ID, Replicas: meta.Replicas{0: {self}}}
		must(t, metatree.Ensure(ctx, tree, meta.TopicPath("t"), node.Encode()))
		n.apply(replica.UpdateOf(&deleted))
		want("when the topic is in use again", true)
	})
}
