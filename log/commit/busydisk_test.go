package commit

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/vfs"
)

// busyFS has another program's dirty data, which its SyncAll writes at 500 MB/s.
type busyFS struct {
	vfs.FS
	dirty int64
	err   error
}

func (f *busyFS) DirtyBytes(string) (int64, error) { return f.dirty, f.err }

func (f *busyFS) SyncAll(string) error {
	time.Sleep(800 * time.Millisecond) // in a synctest bubble
	return nil
}

func TestNoRoundWaitsForForeignData(t *testing.T) {
	for name, fsys := range map[string]vfs.FS{
		"counted":     &busyFS{dirty: 400 << 20},
		"count fails": &busyFS{err: vfs.ErrUnsupported},
		"no count":    struct{ vfs.FS }{&busyFS{}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(fsys, "d", nil)
				defer c.Close()
				for _, n := range []int{2, 6, 100, 1000} {
					start := time.Now()
					markTogether(c, sources(n, func(int) *fakeFile { return &fakeFile{took: time.Millisecond} }))
					flush(t, c)
					if took := time.Since(start); took > 50*time.Millisecond {
						t.Errorf("%d files took %v", n, took)
					}
				}
			})
		})
	}
}

func TestOwnBytesDoNotCountAgainstSyncfs(t *testing.T) {
	fsys := &fakeFS{dirty: 50 << 20}
	c := New(fsys, "d", nil)
	defer c.Close()
	all := sources(100, func(int) *fakeFile { return &fakeFile{} })
	for _, s := range all {
		s.bytes = 512 << 10
	}
	markTogether(c, all)
	flush(t, c)
	if fsys.calls != 1 {
		t.Errorf("%d syncfs calls, want 1", fsys.calls)
	}
}

func TestLingeringDirtyDataIsPaidOffOnlyIfSmall(t *testing.T) {
	for dirty, want := range map[int64]int{maxCredit: 1, 2 * maxCredit: 0} {
		fsys := &fakeFS{dirty: dirty}
		c := New(fsys, "d", nil)
		all := sources(16, func(int) *fakeFile { return &fakeFile{} })
		for range 2*maxCredit/(16*fileBytes) - 1 {
			markTogether(c, all)
			flush(t, c)
		}
		if c.Close(); fsys.calls != want {
			t.Errorf("%d syncfs calls beside %d dirty bytes, want %d", fsys.calls, dirty, want)
		}
	}
}

func TestSlowSyncsDoNotHoldUpOthers(t *testing.T) {
	cases := map[string]struct {
		slow  int
		bytes int64
	}{"large": {2 * maxLarge, largeBytes}, "small": {maxRounds - 1, 1}}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(&fakeFS{}, "d", nil)
				defer c.Close()
				slow := sources(tc.slow, func(int) *fakeFile { return &fakeFile{took: time.Second} })
				for _, s := range slow {
					s.bytes = tc.bytes
					s.write(c)
					synctest.Wait()
				}
				quick := &fakeSource{files: []Syncer{&fakeFile{}}}
				for range 10 {
					quick.write(c)
					synctest.Wait()
				}
				if _, durable, _, _ := quick.state(); durable != 10 {
					t.Errorf("%d of 10 writes are durable", durable)
				}
				flush(t, c)
				for _, s := range slow {
					if _, durable, _, _ := s.state(); durable != 1 {
						t.Fatal("Flush did not wait for a slow sync")
					}
				}
			})
		})
	}
}

func TestPacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(&fakeFS{}, "d", nil)
		defer c.Close()
		p := c.Pacer()
		before := p.Contended()
		(&fakeSource{}).write(c)
		flush(t, c)
		during := p.Contended()
		time.Sleep(contendedFor)
		if after := p.Contended(); before || !during || after {
			t.Errorf("contended before, right after and long after a sync: %v, %v, %v", before, during, after)
		}
		var awaited []int
		for i, size := range []int64{pacedBytes / 2, pacedBytes / 2, pacedBytes / 2, 2 * pacedBytes} {
			p.Started(size, func() { awaited = append(awaited, i) })
			if want := [][]int{nil, nil, {0}, {0, 1, 2}}[i]; !slices.Equal(awaited, want) {
				t.Errorf("after range %d, awaited %v; want %v", i, awaited, want)
			}
		}
	})
}
