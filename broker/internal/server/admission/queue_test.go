package admission

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// fixture runs on virtual time. A busy run queue is a yield that takes long.
type fixture struct {
	*Queue
	handled atomic.Int32
	work    func()
	log     strings.Builder
}

type handlerFunc func()

func (h handlerFunc) Handle(context.Context, *wire.Request) wire.Reply {
	h()
	return wire.Reply{}
}

func newRouter() *api.Router {
	router := api.NewRouter(nil)
	router.RecognizeBrokers(func(id int32) bool { return id == 0 })
	return router
}

func newFixture(runQueue time.Duration) *fixture {
	f := &fixture{work: func() {}}
	f.Queue = New(handlerFunc(func() { f.handled.Add(1); f.work() }), newRouter(), slog.New(slog.NewTextHandler(&f.log, nil)))
	f.yield = func() { time.Sleep(runQueue) }
	return f
}

func (f *fixture) send(body kmsg.Request) {
	f.Handle(context.Background(), &wire.Request{Key: body.Key(), Body: body})
}

func (f *fixture) produce() { f.send(new(kmsg.ProduceRequest)) }

func (f *fixture) wantHandled(t *testing.T, want int) {
	t.Helper()
	synctest.Wait()
	if got := int(f.handled.Load()); got != want {
		t.Errorf("%d requests were handled, want %d", got, want)
	}
}

func TestOnlyRecordsOfClientsWaitForTheCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(time.Second)
		go f.produce()
		time.Sleep(timeSlice)
		go f.produce()
		go f.send(kmsg.NewPtrFetchRequest())
		go f.send(kmsg.NewPtrShareFetchRequest())
		f.wantHandled(t, 0)

		oldFollower, follower := kmsg.NewPtrFetchRequest(), kmsg.NewPtrFetchRequest()
		oldFollower.Version, follower.Version = 4, 15
		oldFollower.ReplicaID, follower.ReplicaState.ID = 0, 0
		for _, body := range []kmsg.Request{oldFollower, follower, new(kmsg.ApiVersionsRequest), new(kmsg.HeartbeatRequest)} {
			go f.send(body)
		}
		f.wantHandled(t, 4)

		time.Sleep(time.Second) // one time slice admits all, so a busy goroutine cannot starve the clients
		f.wantHandled(t, 8)
	})
}

func TestBlockedRequestsLoseTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, disk := newFixture(2*timeSlice), make(chan struct{})
		defer close(disk)
		f.work = func() { <-disk }
		slots := cap(f.slots)
		go f.produce()
		time.Sleep(timeSlice)
		for range 3*slots - 1 {
			go f.produce()
		}
		time.Sleep(timeSlice)
		f.wantHandled(t, slots)
		time.Sleep(time.Second)
		f.wantHandled(t, 3*slots)
	})
}

func TestOnlyLastingOverloadIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(time.Minute)
		want := func(when string, problems int) {
			t.Helper()
			if got := f.Problems(1); len(got) != problems {
				t.Errorf("%s: got %v, want %d problems", when, got, problems)
			}
		}
		f.produce()
		want("after a pause", 0)

		f.yield = func() { time.Sleep(time.Second) }
		for range sustainedSeconds {
			time.Sleep(timeSlice)
			f.produce()
		}
		want("under load", 1)
		if strings.Count(f.log.String(), "lacks CPU") != 1 {
			t.Errorf("want one warning, got %q", &f.log)
		}

		f.yield = func() {}
		time.Sleep(calmPeriod + time.Second)
		f.produce()
		want("with enough CPU", 0)
	})
}

func BenchmarkHandle(b *testing.B) {
	q := New(handlerFunc(func() {}), newRouter(), slog.New(slog.DiscardHandler))
	req := &wire.Request{Body: new(kmsg.ProduceRequest)}
	b.ReportAllocs()
	for b.Loop() {
		q.Handle(context.Background(), req)
	}
}
