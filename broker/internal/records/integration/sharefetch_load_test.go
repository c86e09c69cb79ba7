package integration_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// A worker hangs on a job and keeps its session. An administrator skips the job, and starts another worker.
func TestSkippedRecordIsNotDelivered(t *testing.T) {
	for name, minBytes := range map[string]int32{"any size": 1, "minimum size": 2} {
		t.Run(name, func(t *testing.T) {
			j, hung := startLoaded(t)
			hung.wantAck(nil, acks(0, 0, release))
			j.write("next")
			j.initialize(2, 1)
			w, size := j.worker("new"), func(r *kmsg.ShareFetchRequest) { r.MinBytes = minBytes }
			w.wantFetch("1-1/1", size)
		})
	}
}

// A load outlives its request and its session, so the limit on sessions does not limit loads.
func TestLoadsAreLimited(t *testing.T) {
	t.Parallel()
	b, faults := brokertest.StartFaulty(t, t.TempDir(), settings()...)
	j := create(b, b.Dial(), 3)
	j.initialize(2, sharestate.Unset)
	brokertest.Part[*sharefetch.Handler](b).LimitLoads(2)
	resume := blockSyncs(t, faults)
	w := j.worker("a")
	w.wantFetch("2: NOT_LEADER_FOR_PARTITION", noWait, partitions(0, 1, 2))
	resume()
	waittest.For(t, func() bool { return describe(w.fetch(noWait)) == "" })
}

func TestStartBeyondTheLogIsLogged(t *testing.T) {
	t.Parallel()
	logged := new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	b := brokertest.New(t, config, t.TempDir(), settings()...).MustStart()
	j := create(b, b.Dial(), 1)
	j.initialize(2, 2)
	fetch := j.waiters(1)[0]
	waittest.For(t, func() bool { return strings.Contains(logged.String(), "start offset 2 is beyond") })
	j.write("a b c")
	wantResponse(t, fetch.Response(), "2-2/1")
}

// A group that is deleted and created again can get the same state epoch.
func TestRecreatedStateIsNoticed(t *testing.T) {
	for start, want := range map[int64]string{0: "0-3/1", 1: "1-3/1", 3: "3-3/1"} {
		t.Run(want, func(t *testing.T) {
			j, hung := startLoaded(t)
			j.write("a b c")
			hung.wantFetch("1-3/1")
			hung.wantAck(nil, acks(0, 3, accept, release, accept, release))
			if err := j.store().Delete(t.Context(), []sharestate.Key{j.key(0)})[0]; err != nil {
				t.Fatal(err)
			}
			j.initialize(1, start)
			j.worker("new").wantFetch(want)
		})
	}
}
