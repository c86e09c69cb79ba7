package integration_test

import (
	"context"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func TestReadGoesOnWhereItRanOutOfPatience(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
		c.CreateTopic("a", 1)
		p := c.InitTxn("p", true)
		kafkatest.WantCode(t, "write", p.Write(12, "a", 0, "v"), nil)
		kafkatest.WantCode(t, "commit", p.End(true), nil)
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("a", 0), 2) })

		meter := lag.NewMeter(nil, time.Now)
		read := func(offset int64, patience time.Duration) lag.Reading {
			readings := []lag.Reading{{Position: lag.Position{Partition: b.Partition("a", 0), Offset: offset}}}
			meter.Read(t.Context(), readings, patience)
			return readings[0]
		}
		if r := read(-1, time.Hour); !r.Known || r.End != 2 || !reflect.DeepEqual(r.Lag, lag.Lag{}) {
			t.Errorf("without an offset: %+v", r)
		}
		if r := read(1, -1); r.Records != 1 || r.HasAge {
			t.Errorf("before the marker is read: %+v", r)
		}
		var readers sync.WaitGroup
		for offset := range int64(2) {
			readers.Go(func() { read(offset, time.Hour) })
		}
		readers.Wait()
		if r := read(1, -1); r.Records != 0 || !r.HasAge || r.Transactional {
			t.Errorf("at the marker: %+v", r)
		}
		if r := read(0, -1); r.Records != 2 || !r.HasAge || !r.Transactional {
			t.Errorf("at the record: %+v", r)
		}
	})
}

// failingOver is a leader that is replaced while it is being asked.
type failingOver struct {
	cluster.Client
	replace func()
}

func (f failingOver) Request(context.Context, int32, kmsg.Request) (kmsg.Response, error) {
	f.replace()
	return nil, context.DeadlineExceeded
}

func TestReadNamesTheLeaderThatWasAsked(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		b.Dial().CreateTopic("a", 1)
		b.SetLeader("a", 0, 7, 1)
		peers := failingOver{replace: sync.OnceFunc(func() { b.SetLeader("a", 0, 8, 2) })}
		readings := []lag.Reading{{Position: lag.Position{Partition: b.Partition("a", 0)}}}
		lag.NewMeter(peers, time.Now).Read(t.Context(), readings, time.Hour)
		if r := readings[0]; r.Known || r.Leader != 7 {
			t.Errorf("got %+v", r)
		}
	})
}
