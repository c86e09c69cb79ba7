package sessioncache

import (
	"slices"
	"testing"
)

type cancels int

func (c *cancels) Cancel() { *c++ }

// setAsideAll opens a session of three partitions and sets them aside.
func setAsideAll(t *testing.T, c *Cache, w Watch) (id int32, entries []*Entry) {
	ctx := begin(t, c, request(0, 0, "a/0@0", "a/1@0", "a/2@0"), start)
	for i := range ctx.Len() {
		entries = append(entries, ctx.Entry(i))
		ctx.SetAside(i, w, start)
	}
	return end(ctx), entries
}

func TestRecalledPartitionsKeepTheirOrder(t *testing.T) {
	c, cancelled := New(1), new(cancels)
	id, entries := setAsideAll(t, c, cancelled)
	ctx := begin(t, c, forget(request(id, 1, "b/0@0", "a/2@5"), "a", 1), start)
	ctx.Recall(entries)
	if got, want := read(ctx), []string{"a/0@0", "a/2@5", "b/0@0"}; !slices.Equal(got, want) || *cancelled != 3 {
		t.Errorf("got %v after %d cancellations, want %v after 3", got, *cancelled, want)
	}
}

func TestWatchesEndWithTheirSession(t *testing.T) {
	for name, endSession := range map[string]func(*Cache, int32){
		"closed":  func(c *Cache, id int32) { begin(t, c, request(id, -1), start) },
		"evicted": func(c *Cache, _ int32) { open(t, c, start.Add(2*IdleEviction), "b/0@0") },
		"closed while in use": func(c *Cache, id int32) {
			ctx := begin(t, c, request(id, 1), start)
			begin(t, c, request(id, -1), start)
			if ctx.Len() != 0 {
				t.Error("the request in progress is disturbed")
			}
			ctx.End()
		},
		"too large": func(c *Cache, id int32) {
			c.maxPartitions = 3
			if ctx := begin(t, c, request(id, 1, "b/0@0"), start); ctx.Len() != 4 {
				t.Errorf("the last response is for %v, want all partitions", read(ctx))
			}
		},
	} {
		c, cancelled := New(1), new(cancels)
		id, _ := setAsideAll(t, c, cancelled)
		if endSession(c, id); *cancelled != 3 {
			t.Errorf("%s: %d watches are cancelled, want 3", name, *cancelled)
		}
	}
}
