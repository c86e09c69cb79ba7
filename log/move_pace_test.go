package log

import (
	"errors"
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

func TestSlowMoveRemovesTheCopiesOfDeletedSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newFS(t)
		l := mustOpen(t, options(disk))
		defer l.Abandon()
		fill(t, l, 1)
		must(t, l.Roll(0))
		second := l.EndOffset()
		for l.Size() < 4*chunkBytes {
			fill(t, l, 100)
		}
		must(t, errors.Join(l.Flush(), disk.MkdirAll("/future")))
		m := l.NewMove("/future")
		m.SetRate(func() int64 { return chunkBytes / 60 })
		copied := make(chan error)
		go func() { copied <- m.Copy(t.Context()) }()
		hasFirst := func() bool {
			_, err := disk.Stat("/future/" + fileName(0, logExt))
			return err == nil
		}
		time.Sleep(10 * time.Second)
		before := hasFirst()
		must(t, l.AdvanceStart(second))
		time.Sleep(2 * time.Minute)
		if _, offset := m.Progress(); !before || hasFirst() || offset != second {
			t.Errorf("at offset %d, the copy has the first segment: %v, and had it before: %v", offset, hasFirst(), before)
		}
		must(t, <-copied)
	})
}
