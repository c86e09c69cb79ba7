package fetcher

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/isr"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/seedtest"
	"gregor/log/batch"
)

func TestCopiesGapsAndLogStarts(t *testing.T) {
	inWorld(t, 5, func(w *world) {
		w.keys["cleanup.policy"] = "compact,delete"
		w.logs[0].end, w.logs[0].start = 1<<40, 1<<40+1 // inside the first batch
		w.logs[0].write("a", "b")
		w.logs[1].end, w.logs[1].start = 500, 500
		w.logs[2].write("a", "", "c")
		w.logs[2].end += 1 << 32
		w.logs[2].write("d")
		w.logs[3].write("a")
		w.logs[3].end += 10 // compaction has emptied the end
		w.start()
		elapse(20 * time.Second)
		for range 3 {
			for i := range w.logs {
				w.wantCopied(i)
			}
			w.cutPower(rand.New(rand.NewPCG(1, 1)))
			elapse(20 * time.Second)
			w.wantCopied(3)
			w.then(func() {
				for _, l := range w.logs {
					l.write("next")
				}
			})
		}
		w.then(func() { w.logs[4].write("lost", "lost"); w.logs[4].start = 5 })
		if w.wantCopied(4); w.report(4).Skipped != 2 || w.report(1).Skipped != 0 {
			w.t.Fatalf("got %+v", w.manager.Report("old"))
		}
	})
}

func TestSlowTieredStorageIsNoGap(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.keys["cleanup.policy"], w.logs[0].remoteBelow = "compact", 1
		w.logs[0].write("remote")
		w.logs[0].write("local")
		w.start()
		elapse(time.Minute)
		w.wantHeld(0, "sends no records")
		w.then(func() { w.logs[0].remoteBelow = 0 })
		w.wantCopied(0)
	})
}

func TestLagStandsStillDuringAStop(t *testing.T) {
	for _, outage := range []time.Duration{0, time.Minute} {
		inWorld(t, 1, func(w *world) {
			w.start()
			w.locked(func() { w.garble = func([]byte) []byte { return nil } })
			elapse(outage)
			w.setState(mirrorapi.Stopping)
			w.then(func() {})
			if r := w.report(0); !r.Stopped || r.LagMs/1000 != int64(outage.Seconds()) {
				w.t.Fatalf("after %v without the source: %+v", outage, r)
			}
		})
	}
}

func TestChangedSourceFailsAndChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world, *sourceLog)
		want   string
	}{
		"shorter by one": {func(_ *world, l *sourceLog) { l.truncate() }, "ends before offset 3"},
		"emptied":        {func(_ *world, l *sourceLog) { *l = sourceLog{} }, "ends before offset 3"},
		"rewritten": {func(_ *world, l *sourceLog) { l.truncate(); l.write("x"); l.write("y"); l.start = 2 },
			"other records than this copy at offset 2"},
		"longer batch":   {func(_ *world, l *sourceLog) { l.truncate(); l.write("open", "y") }, "other records"},
		"recreated":      {func(w *world, l *sourceLog) { w.topicID[0]++; l.write("x") }, "deleted and created again"},
		"other cluster":  {func(w *world, l *sourceLog) { w.clusterID = "other"; l.write("x") }, `"other"`},
		"marker lost":    {func(_ *world, l *sourceLog) { l.start, l.end = 9, 9 }, "open transaction"},
		"tombstone lost": {func(_ *world, l *sourceLog) { l.write("", "x") }, "delete.retention.ms=1000"},
		"how to go on":   {func(_ *world, l *sourceLog) { l.write("", "x") }, "raise it here too and resume"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "1000"
				w.logs[0].write("a", "b")
				w.logs[0].beginTransaction(5)
				w.start()
				before := w.stored(0)
				w.then(func() { w.down = true; w.hangUp() })
				w.then(func() { c.change(w, w.logs[0]); w.down = false })
				r := w.report(0)
				if !strings.Contains(r.Failure, c.want) || r.Verified || !bytes.Equal(w.stored(0), before) {
					w.t.Fatalf("got %+v, want the failure %q and the same records", r, c.want)
				}
			})
		})
	}
}

func TestUncleanElectionShowsOnAnOpenConnection(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		l := w.logs[0]
		l.write("a")
		w.start()
		w.then(func() { w.epoch++; l.truncate(); l.write("x"); l.write("y") })
		if r := w.report(0); r.Failure == "" || r.End != 1 || w.manager.Stats()[0].Failed != 1 {
			w.t.Fatalf("got %+v", r)
		}
	})
}

func TestCompactionAndElectionsAtTheSourceAreNoFailure(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "1000"
		l := w.logs[0]
		l.write("a", "b")
		w.start()
		w.then(func() { w.epoch++; l.uncommitted = 2 })
		w.wantHeld(2, "high watermark")
		for i, change := range []func(){
			func() { l.uncommitted = 0 },
			func() { l.truncate(); l.write("", "b"); l.write("c") },
			func() { l.batches = nil; l.write("", "d") },
			func() { l.batches = nil },
		} {
			w.then(func() { w.epoch += int32(i); change() })
			elapse(10 * time.Second)
			if r := w.report(0); !r.Verified || r.End != l.end || r.Reason != "" {
				w.t.Fatalf("after change %d: %+v", i, r)
			}
			elapse(2 * time.Minute)
		}
	})
}

func TestFaultsHoldTheCopyUntilTheyEnd(t *testing.T) {
	garble := func(f func([]byte) []byte) func(*world) { return func(w *world) { w.garble = f } }
	for name, c := range map[string]struct {
		begin    func(*world)
		reason   string
		othersGo bool
	}{
		"checksum":  {garble(func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("second"), []byte("sekond")) }), "crc", true},
		"denied":    {func(w *world) { w.logs[0].code = kerr.TopicAuthorizationFailed.Code }, "READ", true},
		"withheld":  {func(w *world) { w.logs[0].batches = nil }, "sends no records", true},
		"huge":      {garble(func([]byte) []byte { return []byte{0x7f, 0, 0, 0} }), "announces", false},
		"silent":    {garble(func([]byte) []byte { return nil }), "deadline", false},
		"half":      {garble(func(b []byte) []byte { return b[:len(b)/2] }), "deadline", false},
		"too old":   {func(w *world) { w.fetchVersion = 5; w.hangUp() }, "Kafka 1.0", false},
		"disk full": {func(w *world) { w.diskFull = errors.New("disk is full") }, "disk is full", false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				l := w.logs[0]
				l.write("first")
				w.start()
				var intact sourceLog
				w.then(func() { l.write("second"); w.logs[1].write("other"); intact = *l; c.begin(w) })
				elapse(transferTimeout)
				if w.wantHeld(1, c.reason); c.othersGo {
					w.wantCopied(1)
				}
				if s := w.manager.Stats()[0]; s.Stalled == 0 || s.Lag.Round(5*time.Second) != transferTimeout+5*time.Second {
					w.t.Errorf("got %+v", s)
				}
				w.then(func() {
					if w.fetches > 2000 {
						w.t.Errorf("%d fetches in two minutes", w.fetches)
					}
					*l, w.garble, w.diskFull, w.fetchVersion = intact, nil, nil, 17
				})
				elapse(transferTimeout)
				w.wantCopied(0)
			})
		})
	}
}

func TestRequestsNameOnlyChangedPartitions(t *testing.T) {
	inWorld(t, 200, func(w *world) {
		w.start()
		w.then(func() { w.named = 0; w.logs[70].write("a") })
		w.wantCopied(70)
		w.locked(func() {
			if w.named != 1 || len(w.conns) != 2 {
				w.t.Fatalf("%d partitions were named, on %d connections", w.named, len(w.conns))
			}
		})
	})
}

func TestRateAndThrottleTime(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		for range 500 {
			w.logs[0].write(strings.Repeat("v", 930))
		}
		w.rate = 40_000
		w.start()
		if s := w.manager.Stats()[0]; s.Bytes < 170_000 || s.Bytes > 215_000 || s.LagRecords < 280 {
			w.t.Fatalf("after 5 s at 40 kB/s: %+v", s)
		}
		w.then(func() { w.rate = 0; w.updateLink() })
		w.wantCopied(0)
		w.then(func() { w.throttleMs, w.fetches = 2000, 0 })
		w.locked(func() {
			if w.fetches > 3 {
				w.t.Fatalf("%d fetches in 5 s with a throttle time of 2 s", w.fetches)
			}
		})
	})
}

func TestWaitsForFollowers(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		for range 48 {
			w.logs[0].write(strings.Repeat("v", 1_000_000))
		}
		w.keys["min.insync.replicas"], w.led.Replicas = "2", []int32{1, 2}
		w.start()
		w.wantHeld(0, "min.insync.replicas")
		w.led.ISR = w.led.Replicas
		w.elect()
		w.then(func() {})
		w.wantHeld(36, "followers")
		claim := func(offset int64) {
			f := isr.Fetch{Replica: 2, BrokerEpoch: isr.Unknown, LeaderEpoch: w.led.LeaderEpoch, Offset: offset}
			w.must(w.partition(0).NoteFetch(f, time.Now()))
			w.then(func() {})
		}
		claim(36)
		w.setState(mirrorapi.Stopping)
		if claim(48); w.report(0).Stopped {
			w.t.Fatal("stopped before the follower had the marker")
		}
		if claim(49); !w.report(0).Stopped || w.report(0).Fork != 48 {
			w.t.Fatalf("got %+v", w.report(0))
		}
	})
}

func TestNewLeaderDoesNotActOnAnOutdatedState(t *testing.T) {
	for _, state := range []mirrorapi.State{mirrorapi.Mirroring, mirrorapi.Stopping} {
		inWorld(t, 1, func(w *world) {
			w.logs[0].write("a")
			w.state.State, w.led.Replicas, w.led.Leader = state, []int32{1, 2}, 2
			w.start()
			w.locked(func() { w.state.Generation++ }) // without a notification
			w.led.Leader = 1
			w.elect()
			w.then(func() {})
			if r := w.report(0); r.End != 0 || r.Generation != -1 || w.partition(0).IsConfirmedMirror() {
				w.t.Fatalf("%s: got %+v", state, r)
			}
		})
	}
}

// disturb does one random thing that must not harm a copy.
func (w *world) disturb(random *rand.Rand) {
	switch random.IntN(12) {
	case 0:
		w.cutPower(random)
	case 1:
		w.elect()
	case 2:
		w.locked(w.hangUp)
	case 3:
		w.locked(func() { w.epoch++ })
	case 4:
		w.locked(w.updateLink)
	case 5:
		w.setState(w.state.State)
	}
	elapse(time.Duration(random.IntN(1<<random.IntN(10))) * time.Millisecond)
}

func TestSeededCopyAndStop(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 30, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				random := rand.New(rand.NewPCG(seed, 0))
				w.fetchVersion, w.keys["internal.segment.bytes"] = 10+int16(seed%9), "400"
				if seed%2 == 0 { // so that power cuts take records back
					w.keys["flush.messages"] = "1000"
				}
				w.boot()
				for step := range 100 {
					w.locked(func() {
						switch l := w.logs[random.IntN(3)]; random.IntN(12) {
						case 0:
							l.start += random.Int64N(l.end - l.start + 1)
						case 1:
							l.end += 1 << random.IntN(40)
							fallthrough
						default:
							l.writeWith(batch.Options{Codec: batch.Codec(2 * (step % 2))}, fmt.Sprint(step), "b")
						}
					})
					w.disturb(random)
				}
				w.then(func() { w.logs[0].beginTransaction(5) })
				for i := range w.logs {
					w.wantCopied(i)
					w.must(w.partition(i).Log.Flush())
				}
				w.setState(mirrorapi.Stopping)
				for range 10 {
					w.disturb(random)
				}
				w.then(func() {})
				for i, aborted := range []int{1, 0, 0} {
					r := w.report(i)
					if !r.Stopped || r.Fork != w.logs[i].end || len(r.Aborted) != aborted || r.End != r.Fork+int64(aborted)+1 {
						w.t.Fatalf("the source ends at %d; got %+v", w.logs[i].end, r)
					}
				}
			})
		})
	}
}

func FuzzReadRun(f *testing.F) {
	var l sourceLog
	l.write("a", "", "c")
	l.write("d")
	f.Add(bytes.Join(l.batches, nil), int64(3))
	old, _ := new(batch.Downgrader).Set(nil, l.batches[1], batch.SetOptions{Magic: 1, Codec: batch.Snappy})
	f.Add(old, int64(0))
	f.Fuzz(func(t *testing.T, records []byte, from int64) {
		r, err := readRun(records, from)
		if err != nil || r.empty() {
			return
		}
		if r.first.LastOffset < from || !bytes.Contains(records, r.batches) {
			t.Fatalf("got %+v", r)
		}
		_, _ = compareRecords(l.batches[0], r.batches[:r.first.Size]) // must not panic
		if converted, err := new(Manager).upConvert(r, from); err == nil && converted.oldFormat {
			t.Fatalf("got %+v", converted)
		}
	})
}

func TestComparisonStepsBackToACommonRecord(t *testing.T) {
	resetMarker := batch.AppendMarker(nil, batch.Producer{ID: batch.ResetProducerID}, 1, 0, false)
	batch.Stamp(resetMarker, 30, 0)
	for name, diverge := range map[string]func(*sourceLog){
		"":       func(*sourceLog) {},
		"record": func(l *sourceLog) { l.end = 31; l.write("other") },
		"marker": func(l *sourceLog) { l.batches = append(l.batches, resetMarker) },
	} {
		inWorld(t, 1, func(w *world) {
			w.keys["cleanup.policy"], w.rate = "compact", 16_000 // several responses for one range
			l := w.logs[0]
			for l.end < 60 {
				if l.write(strings.Repeat("v", 500)); l.end == 30 {
					l.end++
				}
			}
			w.start()
			w.then(func() {
				l.batches = l.batches[:30]
				diverge(l)
				l.end, w.epoch = 70, 1
				l.write("hot")
			})
			if r := w.report(0); (r.Failure == "") != (name == "") || (r.End == 71) != (name == "") {
				w.t.Errorf("with the difference %q: %+v", name, r)
			}
		})
	}
}
