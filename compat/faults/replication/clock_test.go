package replication

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/compat/harness"
)

// clockError is longer than the default retention of records, offsets, producers and transactional ids.
const clockError = 8 * 24 * time.Hour

func (c *campaign) clockFaults() (faults []fault) {
	for _, clock := range []struct {
		name  string
		shift time.Duration
	}{{"clock ahead", clockError}, {"clock behind", -clockError}} {
		shifted, err := withShiftedClock(c.t, clock.shift)
		if err != nil {
			c.t.Logf("no fault %q: %v", clock.name, err)
			continue
		}
		faults = append(faults, fault{name: clock.name, tolerated: true,
			begin: func(n *node) func() { return runWith(n, shifted) }})
	}
	return faults
}

// runWith restarts a broker with another executable, and gives its periodic tasks time to run.
func runWith(n *node, executable string) (end func()) {
	n.stop()
	n.use(executable)
	n.launch(gregor)
	time.Sleep(5 * time.Second)
	return func() {
		n.kill()
		n.use(harness.Binary(n.t))
	}
}

// withShiftedClock returns a copy of gregor whose wall clock is wrong. Linux has no wall clock for one process, and Go
// does not ask the C library for the time, so it changes the constant with which time.Now converts the Unix time.
func withShiftedClock(t *testing.T, shift time.Duration) (string, error) {
	const secondsFrom1885To1970 = 2682288000
	encode := func(seconds int64) []byte { return binary.LittleEndian.AppendUint32(nil, uint32(seconds)) }
	executable, err := os.ReadFile(harness.Binary(t))
	must(t, err)
	constant := encode(secondsFrom1885To1970)
	if bytes.Count(executable, constant) != 1 {
		return "", errors.New("the constant of time.Now does not occur exactly once in the executable, as it does on amd64")
	}
	copy(executable[bytes.Index(executable, constant):], encode(secondsFrom1885To1970+int64(shift.Seconds())))
	path := filepath.Join(t.TempDir(), "gregor")
	must(t, os.WriteFile(path, executable, 0o755))
	return path, nil
}
