package logdir

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/log"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// openWithoutSecond returns a Set whose second directory, which has b-0, fails with cause until heal is called.
func openWithoutSecond(t *testing.T, cause error) (s *Set, heal func()) {
	fsys := faultfs.New(crashfs.New())
	s = mustOpenSet(t, setOptions(fsys, 2))
	_, err := s.Create(Spec{TopicPartition{"a", 0}, [16]byte{1}}, Spec{TopicPartition{"b", 0}, [16]byte{2}})
	must(t, err)
	must(t, s.Close())
	heal = fsys.Add(faultfs.Rule{Path: "/d2", Err: cause})
	s = mustOpenSet(t, setOptions(fsys, 2))
	awaitReopen()
	wantIs(t, s.Offline(), cause)
	return s, heal
}

func TestDirectoryIsOpenedLate(t *testing.T) {
	for name, c := range map[string]struct {
		cause   error
		created []Spec // while it is offline
		want    string
	}{
		"wrong owner":           {fs.ErrPermission, nil, "a-0; b-0"},
		"full":                  {syscall.ENOSPC, nil, "a-0; b-0"},
		"failed disk":           {syscall.EIO, nil, "a-0; -"},
		"name is used again":    {fs.ErrPermission, []Spec{{TopicPartition{"b", 0}, [16]byte{3}}}, "a-0 b-0; "},
		"two logs of one topic": {fs.ErrPermission, []Spec{{TopicPartition{"b", 0}, [16]byte{2}}}, "a-0 b-0; -"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, heal := openWithoutSecond(t, c.cause)
				_, err := s.Create(c.created...)
				must(t, err)
				heal()
				awaitReopen()
				if got := spread(s); got != c.want {
					t.Errorf("got %q, want %q: %v", got, c.want, s.Offline())
				}
			})
		})
	}
}

func TestEmptyMountPointIsNotUsedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := crashfs.New()
		o := setOptions(fsys, 2)
		s := mustOpenSet(t, o)
		_, err := s.Create(Spec{TopicPartition: TopicPartition{"a", 0}}, Spec{TopicPartition: TopicPartition{"b", 0}})
		must(t, err)
		must(t, s.Close())
		must(t, fsys.Rename("/d2", "/unmounted"))
		o.Expected = func() []TopicPartition { return []TopicPartition{{"b", 0}} }
		s = mustOpenSet(t, o)
		awaitReopen()
		if got := spread(s); got != "a-0; -" {
			t.Fatalf("before the mount: %q", got)
		}
		must(t, fsys.RemoveAll("/d2"))
		must(t, fsys.Rename("/unmounted", "/d2"))
		awaitReopen()
		if got := spread(s); got != "a-0; b-0" {
			t.Errorf("after the mount: %q: %v", got, s.Offline())
		}
	})
}

// failLazySync returns a follower with flush.messages above 1 whose second record has not been synced.
func failLazySync(t *testing.T, fsys *faultfs.FS) (f *follower, heal func()) {
	f = startFollower(t, fsys, false)
	t.Cleanup(f.set.Abandon)
	f.commit(1)
	f.log.SetConfig(log.Config{FlushMessages: 1000})
	heal = fsys.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.ENOSPC})
	_, err := f.Append(f.next(1), log.CopyOptions{})
	must(t, err)
	wantIs(t, f.log.Flush(), log.ErrOffline)
	return f, heal
}

func TestCommittedRecordsWhoseSyncFailedAreWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := crashfs.New()
		fsys := faultfs.New(disk)
		f, heal := failLazySync(t, fsys)
		written := 0
		fsys.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Match: func(op faultfs.Op) bool {
			written += op.Len
			return false
		}})
		heal()
		awaitReopen()
		must(t, f.partition().Err())
		if l := f.partition().Log(); l.Err() != nil || l.EndOffset() != 2 || written < len(f.batches[1]) {
			t.Fatalf("end %d after %d bytes were written: %v", l.EndOffset(), written, l.Err())
		}
		f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()), 2)
	})
}

func TestLogStaysOfflineIfCommittedRecordsAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := faultfs.New(crashfs.New())
		f, heal := failLazySync(t, fsys)
		heal()
		segments, err := fsys.List(f.partition().Dir())
		must(t, err)
		var last string
		for _, e := range segments {
			if filepath.Ext(e.Name()) == ".log" {
				last = filepath.Join(f.partition().Dir(), e.Name())
			}
		}
		file, err := fsys.Open(last)
		must(t, err)
		data, err := vfs.ReadFile(fsys, last, 1<<30)
		must(t, err)
		at := bytes.LastIndex(data, f.batches[1])
		_, err = file.WriteAt(make([]byte, len(f.batches[1])), int64(at)) // the kernel has dropped the page
		must(t, err)
		must(t, file.Close())
		awaitReopen()
		if f.partition().Err() == nil {
			t.Errorf("the log is open, and ends at %d", f.partition().Log().EndOffset())
		}
	})
}
