package promises

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
)

// The node is recovered before it starts, because it would otherwise call the addresses that its peers had. A recovery
// drops the ELR and the marks, so the packages that read those test them; see testdata/format4.
func TestFormat4(t *testing.T) {
	dir := filepath.Join(unpack(t, "format4"), "data")
	args := []string{"cluster", "recover", "--yes", "--data-dir", dir}
	code, output := harness.RunArgs(t, harness.Binary(t), args, time.Minute)
	if code != 0 || !strings.Contains(output, "generation 2\nLast entry: term 6, index 1000000833\n") {
		t.Fatalf("gregor %v: got %q and exit code %d", args, output, code)
	}

	address := harness.FreeAddr(t)
	c := connect(t, harness.Start(t, harness.Config{Dir: dir, Listen: address, Flags: []string{"--cluster", address}}))
	if got := c.produce(producer{id: 7}, "retried", 1, "v1"); got != 1 {
		t.Errorf("a retry of the fourth last batch got offset %d, want its original offset 1", got)
	}
	for topic, want := range map[string]string{"retried": "v0 v1 x v2 v3 v4", "eligible": "x x", "unclean": "x x x"} {
		requireEqual(t, "the records of "+topic, c.values(topic), strings.Fields(want))
	}
}
