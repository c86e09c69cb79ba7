package log

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestAppendNoticesThatItsSegmentHasVanished(t *testing.T) {
	for name, change := range map[string]func(fsys vfs.FS, dir, segment string) error{
		"removed":           func(fsys vfs.FS, _, segment string) error { return fsys.Remove(segment) },
		"directory renamed": func(fsys vfs.FS, dir, _ string) error { return fsys.Rename(dir, dir+".away") },
		"replaced": func(fsys vfs.FS, _, segment string) error {
			data, err := vfs.ReadFile(fsys, segment, 1<<20)
			return errors.Join(err, fsys.Remove(segment), writeFile(fsys, segment, data))
		},
		"emptied": func(fsys vfs.FS, _, segment string) error {
			f, err := fsys.Open(segment)
			if err != nil {
				return err
			}
			return errors.Join(f.Truncate(0), f.Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys := newFS(t)
				l := mustOpen(t, options(fsys))
				fill(t, l, 1)
				must(t, change(fsys, l.Dir(), l.list.Load().active().path(logExt)))
				time.Sleep(fileCheckInterval)
				_, err := appendTo(l, batchOf(t, 1, 10, 1, batch.Options{}), 0)
				if !errors.Is(err, ErrOffline) || !errors.Is(err, osfile.ErrVanished) {
					t.Fatalf("the append returns %v", err)
				}
			})
		})
	}
}

func TestAppendsCheckTheirFileOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys, checks := faultfs.New(newFS(t)), 0
		o := options(fsys)
		o.Config.SegmentBytes = 1 << 20
		l := mustOpen(t, o)
		fsys.Observe(func(op faultfs.Op) {
			if op.Kind == faultfs.Stat {
				checks++
			}
		})
		for range 30 {
			time.Sleep(fileCheckInterval / 10)
			fill(t, l, 1)
		}
		if checks != 3 {
			t.Errorf("%d checks in three seconds", checks)
		}
	})
}

func TestOwnChangesAreNotTakenForVanishedFiles(t *testing.T) {
	o := options(newFS(t))
	o.Config.SegmentBytes = 4096
	l := mustOpen(t, o)
	defer l.Abandon()
	go func() {
		for l.writable() == nil {
			l.CheckFiles()
		}
	}()
	for range 5 {
		fill(t, l, 30)
		must(t, l.TruncateTo(l.EndOffset()-20))
		must(t, l.Rename(l.Dir()+"0"))
		must(t, l.TruncateFullyAndStartAt(l.EndOffset()))
	}
}

func TestTruncationIsNoticedAlthoughAWriteRestoresTheSize(t *testing.T) {
	for _, name := range []string{"emptied", "shortened", "emptied before the first write"} {
		o := options(newFS(t))
		o.Config.SegmentBytes = 1 << 20
		l := mustOpen(t, o)
		fill(t, l, 1)
		var size int64
		switch name {
		case "shortened":
			size = l.list.Load().active().size.Load()
			fill(t, l, 1)
		case "emptied before the first write":
			must(t, l.Close())
			l = mustOpen(t, reopened(o, l, true))
		}
		l.CheckFiles()
		f, err := o.FS.Open(l.list.Load().active().path(logExt))
		must(t, err)
		must(t, errors.Join(f.Truncate(size), f.Close()))
		_, _ = appendTo(l, batchOf(t, 1, 10, 1, batch.Options{}), 0) // it may be the one to notice
		l.CheckFiles()
		if !errors.Is(l.Err(), osfile.ErrVanished) {
			t.Errorf("%s: the log's error is %v", name, l.Err())
		}
	}
}
