package kraft

import (
	"maps"
	"testing"

	"gregor/log/vfs/crashfs"
)

// writer returns a function that writes to one new directory, and returns what that says afterwards.
func writer(t *testing.T) func(*Wanted) *Image {
	mem := crashfs.New()
	if err := mem.MkdirAll("/k"); err != nil {
		t.Fatal(err)
	}
	return func(w *Wanted) *Image {
		t.Helper()
		if _, err := Write(mem, Path("/k"), w); err != nil {
			t.Fatal(err)
		}
		if again, err := Write(mem, Path("/k"), w); err != nil || again.Records > 0 {
			t.Fatalf("the second time: %+v, %v", again, err)
		}
		return mustRead(t, mem, Path("/k")).Image
	}
}

func TestWriteGroupConfigs(t *testing.T) {
	write, w := writer(t), wanted(t)
	check := func(m *Image, group string, want map[string]string) {
		t.Helper()
		if got := m.Configs[Resource{GroupResource, group}]; !maps.Equal(got, want) {
			t.Errorf("group %s has %v, want %v", group, got, want)
		}
	}
	w.GroupConfigs = map[string]map[string]string{"a": {"x": "1", "foreign": "2"}, "b": {"x": "3"}}
	check(write(w), "a", w.GroupConfigs["a"])

	w.GroupConfigs = map[string]map[string]string{"a": {"y": "4"}}
	check(write(w), "b", map[string]string{"x": "3"})

	w.RemoveGroupKey = func(key string) bool { return key != "foreign" }
	m := write(w)
	check(m, "a", map[string]string{"y": "4", "foreign": "2"})
	check(m, "b", nil)
}

func TestWriteLevels(t *testing.T) {
	write, w := writer(t), wanted(t)
	w.Features, _ = Release("4.2")
	for _, c := range []struct{ asked, want int16 }{{0, 0}, {1, 1}, {0, 0}, {2, 1}} { // level 2 came with 4.4
		w.Levels = map[string]int16{"share.version": c.asked}
		if got := write(w).Features; got["share.version"] != c.want || got["group.version"] != 1 {
			t.Errorf("level %d gives %v", c.asked, got)
		}
		w.Features, _ = Release("4.4") // existing metadata keeps its version
	}
}
