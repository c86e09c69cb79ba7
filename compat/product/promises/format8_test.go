package promises

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/compat/harness"
)

func TestFormat8(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Config{Dir: filepath.Join(unpack(t, "format8"), "single")})
	c := connect(t, b)
	for topic, want := range map[string]string{
		"trimmed": "b c", "lossy": "a c", "recent": "a b", "held": "a", "bulk": strings.Repeat("x", 100_000),
	} {
		requireEqual(t, "the records of "+topic, c.values(topic), strings.Fields(want))
	}
	requireMissing(t, b, "lossy-0: 1 to 1")
}

func TestFormat8ShowsWhatWasRemoved(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(unpack(t, "format8"), "single")
	for _, file := range []string{"meta.properties", "log-start-offset-checkpoint", "trimmed-0/00000000000000000001.log"} {
		check(t, os.Remove(filepath.Join(dir, file)))
	}
	check(t, os.Truncate(filepath.Join(dir, "bulk-0/00000000000000000000.log"), 0))
	requireMissing(t, harness.Start(t, harness.Config{Dir: dir}), "bulk-0: 0 to 0", "lossy-0: 1 to 1", "trimmed-0: 1 to 1")
}

// The node is recovered before it starts, because it would otherwise call the addresses that its peers had.
func TestFormat8Node(t *testing.T) {
	t.Parallel()
	dir, address := filepath.Join(unpack(t, "format8"), "node"), harness.FreeAddr(t)
	gregor(t, "cluster", "recover", "--yes", "--data-dir", dir)
	b := harness.Start(t, harness.Config{Dir: dir, Listen: address, Flags: []string{"--cluster", address}})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a", "b"})
}

// requireMissing requires that the broker passes its probe, is not called healthy, and names exactly these offsets.
func requireMissing(t *testing.T, b *harness.Broker, want ...string) {
	t.Helper()
	if first := gregor(t, "health", "--wait", "-b", b.Addr())[0]; !strings.HasPrefix(first, "ready, but data is missing") {
		t.Errorf("gregor health begins with %q", first)
	}
	code, status := harness.RunArgs(t, harness.Binary(t), []string{"cluster", "status", "-b", b.Addr()}, waitLimit)
	if code != 1 || !strings.Contains(status, "degraded") {
		t.Errorf("gregor cluster status exits with %d:\n%s", code, status)
	}
	var named []string
	report := regexp.MustCompile(`partition (\S+) on broker \d+: offsets (\S+ \S+ \S+)`)
	for _, m := range report.FindAllStringSubmatch(status, -1) {
		named = append(named, m[1]+": "+m[2])
	}
	slices.Sort(named)
	requireEqual(t, "the missing offsets", named, want)
}
