package log

import (
	"errors"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// TestMoveSyncsWhatCameMeanwhile appends while Finish syncs, with a committer of the old disk that is busy elsewhere and asks too late.
func TestMoveSyncsWhatCameMeanwhile(t *testing.T) {
	mem := newFS(t)
	seam := faultfs.New(mem)
	_, l, m := movable(t, seam)
	old, next := &toldSources{}, &toldSources{}
	l.flush.source, l.flush.dirty = newSource(l, Committer{Dirty: old.Dirty}), false
	mv := l.NewMove(futureDir)
	must(t, mv.Copy(t.Context()))
	m.append()
	meanwhile := false
	seam.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Sync && filepath.Dir(op.Name) == testDir && !meanwhile {
			meanwhile = true
			mustAppend(t, l, batchOf(t, 1, 10, 1000, batch.Options{}))
		}
	})
	must(t, mv.Finish(t.Context(), Committer{Dirty: next.Dirty}, promotion(mem)))
	seam.Observe(nil)
	if !meanwhile {
		t.Fatal("nothing was appended while Finish synced")
	}
	for _, s := range append(old.sources, next.sources...) {
		if target, ok := s.BeginSync(); ok {
			s.EndSync(target, syncAll(target.Files))
		}
	}
	if l.HighWatermark() != l.EndOffset() {
		t.Errorf("the high watermark stays at %d, the end is %d", l.HighWatermark(), l.EndOffset())
	}
	must(t, l.Close())
}

// TestMoveOffFullDisk: a full disk is why logs are moved.
func TestMoveOffFullDisk(t *testing.T) {
	mem := newFS(t)
	seam := faultfs.New(mem)
	o, l, m := movable(t, seam)
	for _, kind := range []faultfs.Kind{faultfs.Create, faultfs.Write} {
		seam.Add(faultfs.Rule{Kind: kind, Path: testDir + "/", Err: syscall.ENOSPC})
	}
	mv := l.NewMove(futureDir)
	must(t, mv.Copy(t.Context()))
	must(t, mv.Finish(t.Context(), Committer{}, promotion(mem)))
	m.check(l)
	for range 10 {
		m.append()
	}
	must(t, l.Flush())
	m.check(l)
	must(t, l.Close())
	o.Dir = movedDir
	l = mustOpen(t, reopened(o, l, true))
	m.check(l)
	must(t, l.Close())
}

// Copy tries again when the list of segments has changed. A later sync would report success for the lost bytes.
func TestMoveRemembersAFailedSyncOfTheCopy(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.AwaitWriteback} {
		t.Run(string(kind), func(t *testing.T) {
			p := newTestLog(t, nil)
			p.run(1, 4*writebackBytes, 0)
			must(t, p.mem.MkdirAll(futureDir))
			entered, resume := make(chan struct{}), make(chan struct{})
			p.faults.Add(faultfs.Rule{Kind: kind, Path: futureDir, Times: 1, Err: syscall.EIO,
				Entered: entered, Block: resume})
			move, copied := p.NewMove(futureDir), make(chan error)
			go func() { copied <- move.Copy(t.Context()) }()
			<-entered
			p.run(1, 100, (DefaultSegmentMs+1)*time.Millisecond) // rolls
			close(resume)
			if err := <-copied; !errors.Is(err, syscall.EIO) {
				t.Errorf("Copy returned %v", err)
			}
			if err := move.Finish(t.Context(), Committer{}, promotion(p.mem)); !errors.Is(err, syscall.EIO) {
				t.Errorf("Finish returned %v", err)
			}
			p.run(1, 100, 0)
		})
	}
}

// Compaction lists a new segment before its files have their names. Until then they are those of the old one, or
// missing.
func TestMoveWaitsForTheFilesOfACompactedSegment(t *testing.T) {
	m := newCleanModel(t, 1)
	for range 60 {
		m.append()
	}
	m.endAll()
	must(t, m.l.Flush())
	m.point = m.l.RecoveryPoint()
	must(t, m.mem.MkdirAll(futureDir))

	var cleaning sync.WaitGroup
	var startClean, holdSwap sync.Once
	swapping, copied := make(chan struct{}), make(chan struct{})
	m.o.FS.(*faultfs.FS).Observe(func(op faultfs.Op) {
		switch {
		case op.Kind == faultfs.Write && filepath.Dir(op.Name) == futureDir:
			startClean.Do(func() {
				cleaning.Go(func() {
					if _, err := m.l.cleanUpTo(t.Context(), m.options(), m.largest); err != nil {
						t.Error(err)
					}
				})
				<-swapping
			})
		case op.Kind == faultfs.Rename && filepath.Ext(op.Name) == swapExt:
			holdSwap.Do(func() {
				close(swapping)
				select {
				case <-copied:
				case <-time.After(200 * time.Millisecond): // a copy that waits for the swap cannot end it
				}
			})
		}
	})
	mv := m.l.NewMove(futureDir)
	err := mv.Copy(t.Context())
	close(copied)
	cleaning.Wait()
	must(t, err)
	must(t, mv.Finish(t.Context(), Committer{}, promotion(m.mem)))
	m.check(m.l)
	must(t, m.l.Close())
}
