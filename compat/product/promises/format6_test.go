package promises

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// format6Source is the address that the fixture's link has stored.
const format6Source = "127.0.0.1:6606"

func TestFormat6(t *testing.T) {
	t.Parallel()
	root := unpack(t, "format6")
	snapshots, _ := filepath.Glob(filepath.Join(root, "data", "promoted-0", "*.snapshot"))
	for _, path := range snapshots {
		check(t, os.Remove(path)) // so that the reset marker is read
	}
	source := connect(t, harness.Start(t, harness.Config{Dir: filepath.Join(root, "source"), Listen: format6Source}))
	b := harness.Start(t, harness.Config{Dir: filepath.Join(root, "data")})
	c := connect(t, b)

	c.produce(producer{}, "promoted", 0, "local") // with the id, epoch and sequence of the copied record
	requireEqual(t, "the records of promoted", c.values("promoted"), []string{"copied", "local"})

	source.produce(producer{}, "paused", 1, "later")
	source.produce(producer{}, "mirroring", 1, "later")
	poll.True(t, "the next record", func() bool { return len(c.values("mirroring")) == 2 })
	requireEqual(t, "the records of paused", c.values("paused"), []string{"copied"})

	status := strings.Join(gregor(t, "mirror", "status", "promoted", "--partitions", "--format", "json", "-b", b.Addr()), "")
	for _, want := range []string{`"fork":2`, `"first_offset":1`} {
		if !strings.Contains(strings.ReplaceAll(status, " ", ""), want) {
			t.Errorf("the status lacks %s: %s", want, status)
		}
	}
}
