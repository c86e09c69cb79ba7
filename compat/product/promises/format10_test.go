package promises

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

func TestFormat10(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Config{Dir: filepath.Join(unpack(t, "format10"), "data")})
	want := strings.Fields("synced logged1 logged2 logged3")
	// The frames of the new records fill the hole.
	for _, value := range []string{"new1", "new2", "new3"} {
		requireEqual(t, "the records", connect(t, b).values("acked"), want)
		record := &kgo.Record{Topic: "acked", Value: []byte(value)}
		check(t, b.Client(t).ProduceSync(t.Context(), record).FirstErr())
		want = append(want, value)
		b.Kill(t)
		b.Up(t)
	}
	requireEqual(t, "the records", connect(t, b).values("acked"), want)
	gregor(t, "health", "--strict", "--wait", "-b", b.Addr())
	if saved, _ := filepath.Glob(filepath.Join(b.Dir(), "acked-0", "*.unreplayed")); len(saved) > 0 {
		t.Errorf("frames behind the hole were saved in %v", saved)
	}
}
