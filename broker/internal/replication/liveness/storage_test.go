package liveness

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/health"
	"gregor/internal/protocol"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// diskFixture is a fixture whose own broker has a disk that hangs, but has not been written to.
type diskFixture struct {
	*fixture
	disks     *diskwatch.FS
	turnsAway atomic.Bool
}

func runWithFrozenDisk(t *testing.T, test func(*diskFixture)) {
	synctest.Test(t, func(t *testing.T) {
		faults, frozen, logger := faultfs.New(crashfs.New()), make(chan struct{}), slog.New(slog.DiscardHandler)
		faults.Add(faultfs.Rule{Block: frozen})
		f := &diskFixture{
			fixture: &fixture{t: t, changed: make(chan struct{})}, disks: diskwatch.New(faults, []string{"/d"}, 3*timeout),
		}
		f.register(1)
		f.Monitor = New(Config{
			Cluster: &f.cache, Timeout: timeout, Needed: func() bool { return true }, Dial: f.dial, Logger: logger,
			Disks: f.disks, TurnAway: func(_ string, holds bool) { f.turnsAway.Store(holds) },
		})
		defer f.disks.Start(diskwatch.Config{MeasureSpace: func() {}, Checks: new(health.Checks), Logger: logger})()
		defer close(frozen)
		f.Start()
		defer f.become(killed)
		defer f.Stop()
		test(f)
	})
}

// reportFor lets the other broker add tags to its responses, and waits.
func (f *diskFixture) reportFor(d time.Duration, tell func(*kmsg.ApiVersionsResponse)) {
	f.tell.Store(&tell)
	<-time.After(d)
	synctest.Wait()
}

var hung = diskwatch.Report{Level: diskwatch.Stalled, Cause: diskwatch.Hung}

func TestIdleBrokerDoesNotReplaceOneWithTheSameFault(t *testing.T) {
	runWithFrozenDisk(t, func(f *diskFixture) {
		f.reportFor(2*timeout, diskwatch.Report{Level: diskwatch.Slow}.Tell)
		for range 100 {
			if f.reportFor(timeout/4, hung.Tell); f.Replaceable(other) || f.Replaceable(1) || f.turnsAway.Load() {
				f.t.Fatalf("a broker resigns, with the reports %v", f.Troubled())
			}
			if f.MayBeReplaced() {
				f.t.Fatalf("the broker doubts that it leads, with the reports %v", f.Troubled())
			}
		}
		if f.Fit(1) || f.Fit(other) {
			f.t.Errorf("a broker is fit, with the reports %v", f.Troubled())
		}
	})
}

func TestClientsAreTurnedAwayOnceTheLeadersHaveMoved(t *testing.T) {
	for name, tell := range map[string]func(*kmsg.ApiVersionsResponse){
		"gregor": func(r *kmsg.ApiVersionsResponse) {
			r.UnknownTags.Set(protocol.ReplacedTag, []byte{0, 0, 0, 9, 0, 0, 0, 1})
		},
		"Kafka": diskwatch.Report{}.Tell,
	} {
		runWithFrozenDisk(t, func(f *diskFixture) {
			if f.reportFor(timeout, diskwatch.Report{}.Tell); f.MayBeReplaced() || f.OutOfTouch([]int32{other}) {
				f.t.Errorf("%s: the broker doubts that it leads before a write hangs", name)
			}
			go f.disks.MkdirAll("/d/t-0")
			if f.reportFor(6*timeout, diskwatch.Report{}.Tell); f.turnsAway.Load() || !f.Replaceable(1) {
				f.t.Errorf("%s: clients are turned away too early, or the broker is not replaceable", name)
			}
			if !f.MayBeReplaced() || !f.OutOfTouch([]int32{other}) {
				f.t.Errorf("%s: the broker is sure that it leads while a write hangs", name)
			}
			if f.reportFor(timeout, tell); f.turnsAway.Load() != (name == "gregor") {
				f.t.Errorf("%s: turning away is %v", name, f.turnsAway.Load())
			}
			if f.reportFor(2*timeout, tell); !f.turnsAway.Load() {
				f.t.Errorf("%s: clients are not turned away", name)
			}
		})
	}
}

func TestControllerNamesTheFaultOfAnUnregisteredBroker(t *testing.T) {
	runWithFrozenDisk(t, func(f *diskFixture) {
		f.reportFor(timeout, hung.Tell)
		f.cache.Update(func(s *cluster.Snapshot) { s.Controller, s.Brokers = 1, s.Brokers[:1] })
		f.reportFor(time.Minute, hung.Tell)
		if p := f.Problems(); len(p) != 1 || p[0].Fails || !strings.HasPrefix(p[0].String(), "broker 2 cannot store") {
			f.t.Errorf("the problems are %+v", p)
		}
		f.become(killed)
		if f.reportFor(timeout, hung.Tell); len(f.Problems()) > 0 || len(f.Troubled()) > 0 {
			f.t.Errorf("a broker that has stopped is remembered: %v", f.Troubled())
		}
	})
}
