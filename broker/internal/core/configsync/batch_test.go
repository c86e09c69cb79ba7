package configsync_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

type countingTree struct {
	meta.Tree
	writes int
}

func (c *countingTree) Multi(ctx context.Context, ops ...meta.Op) error {
	c.writes++
	return c.Tree.Multi(ctx, ops...)
}

func loadEntities(t *testing.T) (*countingTree, *controller.Controller, *configsync.Mirror) {
	t.Helper()
	base := new(slowTree)
	control, _ := loadGroups(t, base)
	tree := &countingTree{Tree: base.Tree}
	base.Tree = tree
	none := func(context.Context) (map[string]configsync.Keys, error) { return nil, nil }
	m, err := configsync.Load(t.Context(), control, none, func(string, configsync.Keys) {}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return tree, control, m
}

func setting(path, key string) *configsync.Update {
	return &configsync.Update{Path: path, Edit: func(keys configsync.Keys) (configsync.Keys, error) {
		keys[key] = "v"
		return keys, nil
	}}
}

func TestUpdateAllWritesTogether(t *testing.T) {
	tree, control, m := loadEntities(t)
	var updates []*configsync.Update
	for i := range 300 {
		updates = append(updates, setting(fmt.Sprintf("/config/users/u%d/clients/c", i), "k"))
		updates = append(updates, setting(fmt.Sprintf("/config/users/u%d", 2*i), "k"))
	}
	m.UpdateAll(t.Context(), updates)
	if tree.writes != 2 {
		t.Errorf("%d writes for %d entities", tree.writes, len(updates))
	}
	applied := m.Applied()
	for _, u := range updates {
		if stored, err := control.EntityConfig(t.Context(), u.Path); u.Err != nil || stored["k"] != "v" || applied[u.Path]["k"] != "v" {
			t.Fatalf("%s: %v; stored %v (%v), applied %v", u.Path, u.Err, stored, err, applied[u.Path])
		}
	}
	if notified, err := tree.Children(t.Context(), meta.ConfigChangesPath); len(notified) != len(updates) {
		t.Errorf("%d notifications: %v", len(notified), err)
	}
}

func TestUpdateAllFailsOnlyWhatIsWrong(t *testing.T) {
	tree, _, m := loadEntities(t)
	if err := tree.Multi(t.Context(), meta.CreateOp("/config/users/bad", []byte("{"), meta.Persistent)); err != nil {
		t.Fatal(err)
	}
	refused := errors.New("refused")
	refuse := func(configsync.Keys) (configsync.Keys, error) { return nil, refused }
	for key, tc := range map[string]struct {
		other *configsync.Update
		want  error
	}{
		"malformed": {setting("/config/users/bad", "k"), meta.ErrBadNode},
		"refused":   {&configsync.Update{Path: "/config/users/a", Edit: refuse}, refused},
		"twice":     {setting("/config/users/good", "k"), nil},
	} {
		good := setting("/config/users/good", key)
		m.UpdateAll(t.Context(), []*configsync.Update{tc.other, good})
		if good.Err != nil || m.Applied()[good.Path][key] != "v" || !errors.Is(tc.other.Err, tc.want) {
			t.Errorf("%s: errors %v and %v, applied %v", key, good.Err, tc.other.Err, m.Applied())
		}
	}
}
