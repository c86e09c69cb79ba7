package log

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMoveRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newFS(t)
		l := mustOpen(t, options(disk))
		defer l.Abandon()
		fill(t, l, 10)
		var rate atomic.Int64
		copyTo := func(dir string) time.Duration {
			must(t, disk.MkdirAll(dir))
			m, start := l.NewMove(dir), time.Now()
			m.SetRate(rate.Load)
			must(t, m.Copy(t.Context()))
			return time.Since(start)
		}
		rate.Store(10)
		if got, want := copyTo("/limited"), time.Duration(l.Size())*time.Second/10; got.Round(time.Millisecond) != want {
			t.Errorf("the copy took %v, want %v", got, want)
		}
		time.AfterFunc(time.Millisecond, func() { rate.Store(math.MaxInt64) })
		if got := copyTo("/lifted"); got > time.Second {
			t.Errorf("the copy took %v although the limit was lifted", got)
		}
	})
}
