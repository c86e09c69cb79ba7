package metamove

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/meta"
)

// TestOthersNodes: a ZooKeeper without a path behind its servers may be shared with others. What is theirs is neither read nor changed on the way back.
func TestOthersNodes(t *testing.T) {
	shared, home := cluster(t), open(t)
	put(t, shared, "/hbase", "/hbase/rs=old", "/kafka2", "/kafka2/brokers")
	move(t, shared, home, true)
	for _, path := range []string{"/hbase", "/kafka2"} {
		if _, _, err := home.Get(t.Context(), path); !errors.Is(err, meta.ErrNoNode) {
			t.Errorf("%s came along: %v", path, err)
		}
	}
	must(t, shared.Multi(t.Context(), meta.SetOp("/hbase/rs", []byte("new"), meta.AnyVersion)))
	put(t, shared, "/hbase/table=t")
	move(t, home, shared, false)
	for path, want := range map[string]string{"/hbase/rs": "new", "/hbase/table": "t"} {
		if data, _, err := shared.Get(t.Context(), path); string(data) != want {
			t.Errorf("%s is %q, %v; want %q", path, data, err, want)
		}
	}
}

// TestLeftBelow: what is not moved may be below what is gone when the move goes back.
func TestLeftBelow(t *testing.T) {
	shared, home := cluster(t), open(t)
	move(t, shared, home, true)
	for _, path := range []string{"/consumers/g/offsets/a/0", "/consumers/g/offsets/a", "/consumers/g/offsets", "/consumers/g/ids", "/consumers/g/owners", "/consumers/g"} {
		must(t, home.Multi(t.Context(), meta.DeleteOp(path, meta.AnyVersion)))
	}
	move(t, home, shared, false)
	// The consumers live, so their group's node stays; its offsets go, as at home.
	got := strings.ReplaceAll(text(nodesOf(t, shared)), `/consumers/g=""`+"\n"+`/consumers/g/ids=""`+"\n"+`/consumers/g/owners=""`+"\n", "")
	if want := text(nodesOf(t, home)); got != want {
		t.Errorf("moved back\n%s\nis\n%s", want, got)
	}
	if data, _, err := shared.Get(t.Context(), "/consumers/g/ids/c"); string(data) != "x" {
		t.Errorf("the consumer that lives is %q, %v", data, err)
	}
}
