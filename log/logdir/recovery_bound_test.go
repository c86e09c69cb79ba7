package logdir

import (
	"math"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestAStartAfterAKillReadsOnlyTheEndOfTheDirectory(t *testing.T) {
	t.Run("with syncs", func(t *testing.T) { testStartAfterKill(t, 1, 0) })
	t.Run("without syncs", func(t *testing.T) { testStartAfterKill(t, math.MaxInt64, syncDelay+2*time.Second) })
}

func testStartAfterKill(t *testing.T, flushMessages int64, idle time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		const rounds, batchBytes = 100, 60_000
		fsys := faultfs.New(crashfs.New())
		o := onDisk(fsys)
		o.renewalBytes, o.CommitLogBytes = 2<<20, 2<<20
		o.Config = func(string) log.Config { return log.Config{FlushMessages: flushMessages} }
		d := mustOpen(t, o)
		mustCreate(t, d, spec("a", 0), spec("a", 1), spec("a", 2), spec("a", 3))
		for range rounds {
			for _, p := range d.Partitions() {
				appendAt(t, p.Log(), time.Now().UnixMilli(), string(make([]byte, batchBytes)))
			}
			time.Sleep(200 * time.Millisecond) // all rounds end before the periodic checkpoint
		}
		time.Sleep(idle)
		d.Abandon()

		fsys.Record()
		d = mustOpen(t, o)
		defer d.Abandon()
		var read int64
		for _, op := range fsys.Transcript() {
			if op.Kind == faultfs.Read && filepath.Ext(op.Name) == ".log" {
				read += int64(op.Len)
			}
		}
		if read > 4*o.renewalBytes {
			t.Errorf("the start read %d of %d bytes", read, 4*rounds*batchBytes)
		}
		for _, p := range d.Partitions() {
			if end := p.Log().EndOffset(); end != rounds {
				t.Errorf("%v ends at %d, want %d", p.ID(), end, rounds)
			}
		}
	})
}
