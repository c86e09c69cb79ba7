//go:build simulation

package simulation

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/broker/internal/controlplane/isolation"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

// change returns a hook that changes the part of type T in every broker.
func change[T any](apply func(*T)) func(pointer any) {
	return func(pointer any) {
		if part, ok := pointer.(*T); ok {
			apply(part)
		}
	}
}

// forgetfulStore stores zeros in place of segments. Brokers would notice a missing object, and keep their own copy.
type forgetfulStore struct{ objectstore.Store }

func (s forgetfulStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if strings.Contains(key, apptest.Ledger) && strings.HasSuffix(key, ".log") {
		if _, err := io.Copy(io.Discard, body); err != nil {
			return err
		}
		body = bytes.NewReader(make([]byte, size))
	}
	return s.Store.Put(ctx, key, body, size)
}

// A simulation that finds nothing may be blind. Each case takes one protection out of the brokers, and requires that
// the checks notice. TestClusterSurvivesFaults runs the same faults with the protection.
func TestSimulationFindsWhatIsTakenOut(t *testing.T) {
	tests := []struct {
		without, fault string
		settings       map[string]string
		hook           func(pointer any)
		application    bool
		want           error
	}{
		{without: "the watch for hung disks", fault: "hung-writes", want: ErrUnavailable,
			settings: map[string]string{"gregor.disk.stall.timeout.ms": "0"}},
		{without: "the watch for cuts", fault: "cut-from-peers", want: ErrUnavailable,
			hook: change(func(c *isolation.Config) { c.Heartbeats = nil })},
		{without: "last known addresses", fault: "kill-without-dns", want: ErrUnavailable,
			hook: change(func(cached *network.Cached) { *cached = false })},
		{without: "scrubbing", fault: "flipped-bit", want: ErrNotRepaired,
			settings: map[string]string{"gregor.scrub.bytes.per.second": "0"}},
		{without: "replacing", fault: "lost-node", want: ErrNotRepaired,
			settings: map[string]string{"gregor.auto.replace.after.ms": "-1"}},
		{without: "syncs", fault: "blackout", want: ErrRecords,
			settings: map[string]string{"log.flush.interval.messages": strconv.FormatInt(math.MaxInt64, 10)}},
		{without: "remote copies", fault: "restart", application: true, want: apptest.ErrTransfers,
			hook: change(func(store *objectstore.Store) { *store = forgetfulStore{*store} })},
	}
	for _, test := range tests {
		t.Run(test.without, func(t *testing.T) {
			// Not every victim leads a partition. The run ends with the first violation.
			faults := slices.Repeat([]string{test.fault}, 20)
			result := simulate(t, Run, Options{
				Seed: seedtest.One(t), Faults: faults, LongFaults: true, AnyWarning: true,
				Application: test.application, Settings: test.settings, Hook: test.hook,
			})
			if !errors.Is(result.Violation, test.want) {
				report(t, seedtest.One(t), result)
				t.Fatalf("want the violation %v", test.want)
			}
			t.Logf("found in fault %d: %v", len(result.Faults)+1, result.Violation)
		})
	}
}
