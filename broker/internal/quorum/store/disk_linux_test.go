package store

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"gregor/internal/meta"
)

// fillDisk puts /dev/full under the descriptor of raft.db until the returned function is called. Reads still work,
// because they go through the memory map.
func fillDisk(t *testing.T, dir string) (free func()) {
	t.Helper()
	full, err := os.OpenFile("/dev/full", os.O_RDWR, 0)
	check(t, err)
	defer full.Close()
	links, err := filepath.Glob("/proc/self/fd/*")
	check(t, err)
	for _, link := range links {
		if target, _ := os.Readlink(link); target != file(t, dir, databaseFile) {
			continue
		}
		fd, _ := strconv.Atoi(filepath.Base(link))
		saved, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		check(t, errors.Join(err, unix.Dup3(int(full.Fd()), fd, unix.O_CLOEXEC)))
		return func() { check(t, errors.Join(unix.Dup3(saved, fd, unix.O_CLOEXEC), unix.Close(saved))) }
	}
	t.Fatal("raft.db is not open")
	return nil
}

func TestFullDisk(t *testing.T) {
	dir := founded(t)
	s := open(t, dir)
	free := fillDisk(t, dir)
	if err := s.Stable.SetUint64([]byte(termKey), 3); err != nil {
		t.Errorf("raft would panic: %v", err)
	}
	entry := &raft.Log{Index: 6, Term: 3, Type: raft.LogNoop}
	for _, err := range []error{s.Stable.SetUint64([]byte("LastVoteTerm"), 3), s.Log.StoreLog(entry)} {
		if !errors.Is(err, syscall.ENOSPC) || s.Err() != nil {
			t.Errorf("got %v; the store has failed with %v", err, s.Err())
		}
	}
	free()
	check(t, errors.Join(s.Log.StoreLog(entry), s.Close()))
	s = open(t, dir)
	if term, err := s.Stable.GetUint64([]byte(termKey)); term != 3 || s.LastIndex != 6 || err != nil {
		t.Errorf("term %d, index %d, %v", term, s.LastIndex, err)
	}
}

func TestFullDiskAfterTruncationIsFinal(t *testing.T) {
	dir := founded(t)
	s := open(t, dir)
	check(t, s.Log.DeleteRange(4, 5))
	defer fillDisk(t, dir)()
	if err := s.Log.StoreLog(&raft.Log{Index: 4, Term: 3}); !errors.Is(err, meta.ErrFailed) || s.Err() == nil {
		t.Errorf("got %v", err)
	}
}
