package log

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// The tests lower the size of the largest segment from 2 GiB.

func TestSegmentWhoseBatchesGrowIsDivided(t *testing.T) {
	m := newCleanModel(t, 1)
	m.index = 1 << 20
	for i := 0; len(*m.l.list.Load()) == 1; i++ {
		r := keyed{ts: m.clock.Now().UnixMilli(), key: fmt.Sprint(i), null: true}
		m.builder.Reset(batch.Options{})
		m.builder.Append(r.ts, []byte(r.key), nil)
		b, err := m.builder.Finish(nil)
		must(t, err)
		m.written[mustAppend(t, m.l, b).BaseOffset] = r
	}
	m.largest = (*m.l.list.Load())[0].size.Load()
	if done := m.clean(); done.SegmentsOld != 1 || done.SegmentsNew != 2 {
		t.Errorf("%d segments have become %d, want 1 and 2", done.SegmentsOld, done.SegmentsNew)
	}
	for _, s := range *m.l.list.Load() {
		if s.size.Load() > m.largest {
			t.Errorf("segment %d has %d bytes, want at most %d", s.base, s.size.Load(), m.largest)
		}
	}
	if got := len(m.survivors(m.l)); got != len(m.written) {
		t.Errorf("%d of %d tombstones are left before their horizon", got, len(m.written))
	}
	must(t, m.l.Close())
}

// newDividingModel has a log whose groups are compacted into several segments each.
func newDividingModel(t *testing.T, seed uint64) *cleanModel {
	m := newCleanModel(t, seed)
	m.keys, m.index, m.largest = 200, 1<<20, m.o.Config.SegmentBytes/3
	for len(*m.l.list.Load()) < 3 {
		m.append()
	}
	m.endAll()
	must(t, m.l.Flush())
	m.point = m.l.RecoveryPoint()
	return m
}

func TestDividedSegmentsAreCleanedAgain(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 3, 1) {
		m := newDividingModel(t, seed)
		for range 5 {
			m.round()
		}
		must(t, m.l.Close())
	}
}

// manifest stores the contents of a log, as its log directory does.
type manifest struct {
	log      *Log
	contents string
}

func (m *manifest) RecordContents(durably bool) error {
	if durably {
		m.contents = m.log.Contents()
	}
	return nil
}

func TestPowerCutWhileASegmentIsDivided(t *testing.T) {
	type cut struct {
		disk         *crashfs.FS
		op, contents string
	}
	for seed := range seedtest.RangeShort(t, 3, 1) {
		m, stored := newDividingModel(t, seed), &manifest{}
		must(t, m.l.Close())
		m.o.Committer = neverSyncs()
		m.o.Committer.RecordContents = stored.RecordContents
		m.reopen(true)
		stored.log, stored.contents = m.l, m.l.Contents()
		var cuts []cut
		m.o.FS.(*faultfs.FS).Observe(func(op faultfs.Op) {
			if op.Kind.Changes() {
				cuts = append(cuts, cut{m.mem.CrashClone(m.rng, crashfs.Random()), op.String(), stored.contents})
			}
		})
		if done := m.clean(); done.SegmentsNew <= done.SegmentsOld {
			t.Fatalf("seed %d: no segment was divided: %+v", seed, done)
		}
		m.l.Abandon()
		for _, c := range cuts {
			// Kafka has no manifest, so the names of the files must be enough.
			for _, contents := range []string{c.contents, ""} {
				m.recoverTwice(c.disk.CrashClone(m.rng, crashfs.KeepAll()), contents, c.op)
			}
		}
	}
}

// recoverTwice opens a disk, and then each state that a power cut during the recovery of a swap can leave.
func (m *cleanModel) recoverTwice(disk *crashfs.FS, contents, op string) {
	m.t.Helper()
	o, seam := m.o, faultfs.New(disk)
	o.FS, o.Committer, o.Contents, o.RecoveryPoint, o.Clean = seam, Committer{}, contents, m.point, false
	var again []*crashfs.FS
	swapping := slices.ContainsFunc(fileNames(m.t, o), func(name string) bool { return strings.HasSuffix(name, swapExt) })
	seam.Observe(func(op faultfs.Op) {
		if swapping && op.Kind.Changes() && m.rng.IntN(8) == 0 {
			again = append(again, disk.CrashClone(m.rng, crashfs.Random()))
		}
	})
	open := func(op string) {
		l, err := Open(o)
		if err != nil {
			m.t.Fatalf("cut after %s: %v", op, err)
		}
		defer l.Abandon()
		must(m.t, l.Flush())
		if losses := l.Losses(); contents != "" && len(losses) > 0 {
			m.t.Fatalf("cut after %s: %+v", op, losses)
		}
		m.check(l)
	}
	open(op)
	for _, disk := range shorttest.Sample(again) {
		o.FS = disk
		open(op + ", then in the recovery")
	}
}

func TestErrorWhileASegmentIsDivided(t *testing.T) {
	for n := 0; ; n += shorttest.Stride() {
		m := newDividingModel(t, 7)
		seam, calls := m.o.FS.(*faultfs.FS), 0
		remove := seam.Add(faultfs.Rule{Path: testDir, After: n, Times: 1, Err: syscall.EIO})
		seam.Observe(func(faultfs.Op) { calls++ })
		done, err := m.l.cleanUpTo(t.Context(), m.options(), m.largest)
		failed := calls > n
		remove()
		m.check(m.l)
		m.l.Abandon()
		if open := m.mem.OpenFiles(); len(open) > 0 {
			t.Fatalf("call %d failed with %v: %v is left open", n, err, open)
		}
		if !failed {
			if done.SegmentsNew <= done.SegmentsOld {
				t.Errorf("no segment was divided: %+v, %v", done, err)
			}
			return
		}
		m.reopen(false)
		m.check(m.l)
		must(t, m.l.Close())
	}
}
