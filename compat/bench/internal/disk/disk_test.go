package disk

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestSettle(t *testing.T) {
	const quiet = 100
	for _, tt := range []struct {
		means []time.Duration
		taken int
		want  bool
	}{
		{[]time.Duration{100, 150, 900, 900}, 2, true},
		{[]time.Duration{900, 100, 151, 100, 100}, 5, true},
		{[]time.Duration{100, 900, 100, 900}, 4, false},
	} {
		taken := 0
		got, err := settle(func() (time.Duration, error) { taken++; return tt.means[taken-1], nil }, quiet, len(tt.means))
		if got != tt.want || taken != tt.taken || err != nil {
			t.Errorf("%v: %v, %v after %d slices, want %v after %d", tt.means, got, err, taken, tt.want, tt.taken)
		}
	}
}

// A limit must never reach the device that the benchmark's folder is on.
func TestNoDeviceUnlessMounted(t *testing.T) {
	if device, err := (&Loop{Dir: t.TempDir()}).device(); err == nil {
		t.Errorf("got device %s", device)
	}
}

func TestRemoveAllWithoutMounts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	if err := os.MkdirAll(filepath.Join(dir, "loop-1", "data"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the folder is still there")
	}
}
