package log

import (
	"math"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/commit"
	"gregor/log/vfs/faultfs"
)

func TestMoreSegmentsThanDescriptors(t *testing.T) {
	for _, flushMessages := range []int64{1, math.MaxInt64} {
		disk := newFS(t)
		limited := faultfs.New(disk)
		limited.Add(faultfs.Rule{Err: syscall.EMFILE, Match: func(op faultfs.Op) bool {
			opens := []faultfs.Kind{faultfs.Create, faultfs.Open, faultfs.OpenRead, faultfs.List, faultfs.SyncDir}
			return slices.Contains(opens, op.Kind) && len(disk.OpenFiles()) >= 10
		}})
		committer := commit.New("/", nil)
		defer committer.Close()
		o := options(limited)
		o.Config = Config{SegmentBytes: 300, FlushMessages: flushMessages}
		o.Handles, o.Committer = NewHandleCache(limited, 1000), committedBy(committer)
		l := mustOpen(t, o)
		for range 40 {
			fill(t, l, 1)
			must(t, committer.Flush(t.Context()))
		}
		if got := len(readAll(t, l, 0, ToHighWatermark)); got != 40 {
			t.Errorf("flush.messages=%d: read %d of 40 batches", flushMessages, got)
		}
		must(t, l.Close())
	}
}

func TestSyncWithoutDescriptorsIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited := faultfs.New(newFS(t))
		restore := limited.Add(faultfs.Rule{Kind: faultfs.SyncDir, Err: syscall.EMFILE})
		committer := commit.New("/", nil)
		defer committer.Close()
		o := options(limited)
		o.Committer = committedBy(committer)
		l := mustOpen(t, o)
		defer l.Abandon()
		fill(t, l, 1)
		if err := l.Flush(); err == nil || l.HighWatermark() != 0 {
			t.Errorf("without a sync: high watermark %d, error %v", l.HighWatermark(), err)
		}
		synctest.Wait()
		restore()
		time.Sleep(2 * syncRetryDelay)
		if l.HighWatermark() != l.EndOffset() {
			t.Errorf("after the retry: high watermark %d, error %v", l.HighWatermark(), l.Err())
		}
	})
}
