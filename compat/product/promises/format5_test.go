package promises

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
)

func TestFormat5(t *testing.T) {
	for _, setting := range []string{"gregor.fast.boot=false", "gregor.fast.boot=true", "gregor.commit.log.bytes=0"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			b := harness.Start(t, harness.Config{Dir: filepath.Join(unpack(t, "format5"), "data"), Set: []string{setting}})
			c := connect(t, b)
			for topic, want := range map[string]string{"acked": "synced logged1 logged2 logged3", "again": "new1 new2"} {
				requireEqual(t, "the records of "+topic, c.values(topic), strings.Fields(want))
			}
			b.Stop(t)
			if left, _ := filepath.Glob(filepath.Join(b.Dir(), "gregor-commitlog*")); len(left) > 0 {
				t.Errorf("a clean stop has left %v", left)
			}
		})
	}
}
