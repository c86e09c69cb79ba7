package logdir

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestSwapThatIsCutBetweenBatchesLosesNothingSilently(t *testing.T) {
	const swap = "/d/t-0/00000000000000000000.log.swap"
	disk := crashfs.New()
	faults := faultfs.New(disk)
	o := SetOptions{Dirs: []string{"/d"}, Options: Options{
		FS: faults, Config: func(string) log.Config { return log.Config{Compacted: true, SegmentBytes: 3500} },
	}}
	s := mustOpenSet(t, o)
	made, err := s.Create(spec("t", 0))
	must(t, err)
	l := made[0].Log()
	var b []byte
	for _, key := range []byte("aabc") {
		var w batch.Builder
		w.Reset(batch.Options{})
		w.Append(1_700_000_000_000, []byte{key}, make([]byte, 1000))
		b, err = w.Finish(nil)
		must(t, err)
		h, err := batch.ReadHeader(b)
		must(t, err)
		_, err = l.Append(b, h, log.AppendOptions{})
		must(t, err)
	}
	must(t, errors.Join(l.Flush(), s.Checkpoint()))
	crashes := make(chan *crashfs.FS, 100)
	faults.Observe(func(op faultfs.Op) {
		if _, err := disk.Stat(swap); err == nil && op.Kind.Changes() {
			crashes <- disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
		}
	})
	_, err = l.Clean(t.Context(), log.CleanOptions{Bound: 4, Index: compact.Limits{Bytes: 4096}, BufferBytes: 4096})
	must(t, errors.Join(err, s.Close()))

	results := map[string]bool{}
	for len(crashes) > 0 {
		o.FS = <-crashes
		f, err := o.FS.Open(swap)
		if err != nil {
			continue // it was not durable yet
		}
		must(t, errors.Join(f.Truncate(int64(len(b))), f.Close()))
		s := mustOpenSet(t, o)
		p := s.Partitions()[0]
		refused := p.Err() != nil
		if refused {
			s.Abandon()
			for _, ext := range []string{"log", "index", "timeindex"} { // as the error advises
				must(t, o.FS.RemoveAll("/d/t-0/00000000000000000000."+ext+".swap"))
			}
			s = mustOpenSet(t, o)
			p = s.Partitions()[0]
			must(t, p.Err())
		}
		if len(p.Log().Losses()) > 0 {
			results["reported"] = true
		} else if slice, err := p.Log().Fetch(log.FetchRequest{Offset: 2, MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true}); err == nil && slice.Offset == 2 {
			slice.Release()
			results["whole"] = true
		} else {
			t.Errorf("offset 2 is gone without a report: %v", err)
		}
		s.Abandon()
	}
	if len(results) != 2 {
		t.Errorf("the crashes cover only %v", results)
	}
}

// A deletion abandons the log, which closes its files without a sync, before its records leave the commit log.
func TestLogIsAbandonedAtEachStepOfACompaction(t *testing.T) {
	for step, abandoned := 0, true; abandoned; step++ {
		abandoned = false
		synctest.Test(t, func(t *testing.T) {
			opts := onDisk(crashfs.New())
			opts.Config = func(string) log.Config { return log.Config{Compacted: true, SegmentBytes: 2500} }
			d := mustOpen(t, opts)
			defer d.Abandon()
			mustCreate(t, d, spec("a", 0))
			startCommitLog(t, d)
			p := d.Partitions()[0]
			l := p.Log()
			for range 4 { // the last segment keeps room for one more
				appendDeferred(t, p, 1000)
			}
			must(t, l.Flush())
			calls := 0
			appendAndAbandon := func(int) error {
				calls++
				if calls == step+1 {
					appendOne(t, l)
					synctest.Wait()
					l.Abandon()
					abandoned = true
				}
				return nil
			}
			_, err := l.Clean(t.Context(), log.CleanOptions{
				Bound: l.RecoveryPoint(), Index: compact.Limits{Bytes: 4096}, BufferBytes: 4096, Pace: appendAndAbandon,
			})
			if abandoned && !errors.Is(err, log.ErrClosed) || !abandoned && (err != nil || step == 0) {
				t.Errorf("abandoned at step %d of %d, the compaction returns %v", step, calls, err)
			}
		})
	}
}
