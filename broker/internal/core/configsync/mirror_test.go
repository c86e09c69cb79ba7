package configsync_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const groupPath = "/config/groups/g"

// slowTree delays the result of the next call of one method on groupPath, after the call has taken effect.
type slowTree struct {
	meta.Tree
	method  string
	armed   atomic.Bool
	release chan struct{}
}

func (s *slowTree) delay(method, path string) {
	if method == s.method && path == groupPath && s.armed.Swap(false) {
		<-s.release
	}
}

func (s *slowTree) Get(ctx context.Context, path string) ([]byte, int32, error) {
	defer s.delay("Get", path)
	return s.Tree.Get(ctx, path)
}

func (s *slowTree) Multi(ctx context.Context, ops ...meta.Op) error {
	err := s.Tree.Multi(ctx, ops...)
	for _, op := range ops {
		s.delay("Multi", op.Path())
	}
	return err
}

// The first step has read or written the node, but not applied it, when the others run.
func TestLastStoredKeysAreApplied(t *testing.T) {
	for name, tc := range map[string]struct{ delayed, steps, want string }{
		"request overtakes notification":     {"Get", "refresh request", "ours"},
		"request overtakes full read":        {"Get", "refreshAll request", "ours"},
		"notification overtakes request":     {"Multi", "request theirChange refresh", "theirs"},
		"full read overtakes request":        {"Multi", "request theirChange refreshAll", "theirs"},
		"removal overtakes the first change": {"Multi", "request theirRemoval refreshAll", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				tree := &slowTree{method: tc.delayed, release: make(chan struct{})}
				control, groups := loadGroups(t, tree)
				ours := func(configsync.Keys) (configsync.Keys, error) { return configsync.Keys{"k": "ours"}, nil }
				store := func(keys configsync.Keys) error {
					return storeGroup(ctx, control, keys)
				}
				steps := map[string]func() error{
					"request":      func() error { return groups.Alter(ctx, "g", false, ours) },
					"refresh":      func() error { return groups.Refresh(ctx, groupPath) },
					"refreshAll":   func() error { return groups.RefreshAll(ctx) },
					"theirChange":  func() error { return store(configsync.Keys{"k": "theirs"}) },
					"theirRemoval": func() error { return store(nil) },
				}
				run := func(step string) {
					if err := steps[step](); err != nil {
						t.Errorf("%s: %v", step, err)
					}
				}
				run("theirChange")
				tree.armed.Store(true)
				for step := range strings.FieldsSeq(tc.steps) {
					go run(step)
					synctest.Wait()
				}
				tree.release <- struct{}{}
				synctest.Wait()
				stored, err := control.EntityConfig(ctx, groupPath)
				if applied := groups.Keys("g"); err != nil || stored["k"] != tc.want || applied["k"] != tc.want {
					t.Errorf("stored %v (%v) and applied %v, want %q", stored, err, applied, tc.want)
				}
			})
		})
	}
}

func TestMalformedNodeKeepsItsKeys(t *testing.T) {
	ctx, tree := t.Context(), new(slowTree)
	control, groups := loadGroups(t, tree)
	err := errors.Join(
		storeGroup(ctx, control, configsync.Keys{"k": "v"}),
		groups.RefreshAll(ctx),
		tree.Multi(ctx, meta.SetOp(groupPath, []byte("{"), meta.AnyVersion)),
		groups.RefreshAll(ctx))
	if err != nil {
		t.Fatal(err)
	}
	if err := groups.Refresh(ctx, groupPath); !errors.Is(err, meta.ErrBadNode) || groups.Keys("g")["k"] != "v" {
		t.Errorf("got %v and keys %v", err, groups.Keys("g"))
	}
}

// loadGroups puts an empty shared tree below tree and mirrors its groups.
func loadGroups(t *testing.T, tree *slowTree) (*controller.Controller, *configsync.Resources) {
	t.Helper()
	var err error
	if tree.Tree, err = meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	control, err := controller.Open(t.Context(), tree, controller.Config{Shared: true})
	if err != nil {
		t.Fatal(err)
	}
	groups, err := configsync.LoadResources(t.Context(), control, controller.Groups, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return control, groups
}

func storeGroup(ctx context.Context, control *controller.Controller, keys configsync.Keys) error {
	return control.UpdateConfig(ctx, groupPath, func(_ configsync.Keys, u controller.ConfigUpdate) error { return u.Store(keys) })
}
