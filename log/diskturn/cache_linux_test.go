package diskturn

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"gregor/log/vfs"
)

const testFileBytes = 4 << 20

// onOwnThread runs call on a thread that ends with it, so call may change the thread for good.
func onOwnThread(call func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		call()
	}()
	<-done
}

// deny makes system calls fail on this thread.
func deny(answer unix.Errno, calls []uint32) error {
	rules := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the call's number
	for _, call := range calls {
		rules = append(rules, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(answer)})
	}
	rules = append(rules, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

// cachedWithout is Cached where the calls fail with answer.
func cachedWithout(t *testing.T, answer unix.Errno, calls []uint32, file vfs.File, pos, size int64) (cached bool) {
	var err error
	onOwnThread(func() {
		err = deny(answer, calls)
		cached = Cached(file, pos, size)
	})
	if err != nil {
		t.Skipf("needs a filter of system calls: %v", err)
	}
	return cached
}

func dirOnDisk(t *testing.T) string {
	if unix.Access("/var/tmp", unix.W_OK) == nil {
		t.Setenv("TMPDIR", "/var/tmp") // the usual one may be in memory
	}
	return t.TempDir()
}

func writtenFile(t *testing.T, name string) vfs.File {
	file, err := vfs.OS().Create(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	if _, err := file.WriteAt(make([]byte, testFileBytes), 0); err != nil {
		t.Fatal(err)
	}
	return file
}

func pagesInCache(t *testing.T, file vfs.File) int {
	var stat unix.Cachestat_t
	var err error
	control(file, func(fd int) { err = unix.Cachestat(uint(fd), new(unix.CachestatRange), &stat, 0) })
	if err != nil {
		t.Skipf("needs cachestat to count pages: %v", err)
	}
	return int(stat.Cache)
}

func evict(t *testing.T, file vfs.File) {
	if err := file.Sync(); err != nil {
		t.Fatal(err)
	}
	control(file, func(fd int) { _ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) })
	if pagesInCache(t, file) > 0 {
		t.Skip("this file system keeps its files in the page cache")
	}
}

func TestCachedStartsNoReadAhead(t *testing.T) {
	const probes = 5
	both := []uint32{unix.SYS_CACHESTAT, unix.SYS_MINCORE}
	for _, c := range []struct {
		denied []uint32
		answer unix.Errno
		pages  int // that each probe may load
	}{{nil, 0, 0}, {both[:1], unix.ENOSYS, 0}, {both[:1], unix.EPERM, 0}, {both, unix.EPERM, 1}, {both, unix.ENOSYS, 1}} {
		t.Run(fmt.Sprint(c.denied, c.answer), func(t *testing.T) {
			file := writtenFile(t, filepath.Join(dirOnDisk(t), "segment"))
			if !cachedWithout(t, c.answer, c.denied, file, 1, testFileBytes-1) {
				t.Error("a file that was just written is called cold")
			}
			evict(t, file)
			load(file, 0, pieceBytes) // the kernel reads ahead if it finds the traces of a sequential reader
			for probe := range probes {
				before := pagesInCache(t, file)
				cached := cachedWithout(t, c.answer, c.denied, file, pieceBytes, readAhead)
				if loaded := pagesInCache(t, file) - before; cached || loaded > c.pages {
					t.Fatalf("probe %d of a cold range: cached=%v, and %d pages were loaded", probe, cached, loaded)
				}
			}
		})
	}
}

func TestCachedOnOverlay(t *testing.T) {
	dir := dirOnDisk(t)
	for _, name := range []string{"lower", "upper", "work", "merged"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	below := writtenFile(t, filepath.Join(dir, "upper", "segment"))
	var file vfs.File
	var err error
	onOwnThread(func() { // whose mounts end with it
		if err = unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return
		}
		if err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			return
		}
		layers := fmt.Sprintf("lowerdir=%[1]s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work", dir)
		if err = unix.Mount("overlay", dir+"/merged", "overlay", 0, layers); err == nil {
			file, err = vfs.OS().OpenRead(dir + "/merged/segment")
			_ = unix.Unmount(dir+"/merged", unix.MNT_DETACH) // the open file keeps it
		}
	})
	if err != nil {
		t.Skipf("needs the right to mount an overlay: %v", err)
	}
	defer file.Close()
	for _, denied := range [][]uint32{nil, {unix.SYS_MINCORE}, {unix.SYS_CACHESTAT, unix.SYS_MINCORE}} {
		if !cachedWithout(t, unix.EPERM, denied, file, 0, testFileBytes) {
			t.Errorf("without the calls %v, cached data is called cold", denied)
		}
	}
	evict(t, below)
	if Cached(file, 0, pieceBytes) {
		t.Error("cold data is called cached")
	}
	load(file, 0, pieceBytes)
	if !Cached(file, 0, pieceBytes) {
		t.Error("loaded data is called cold")
	}
}
