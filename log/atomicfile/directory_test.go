package atomicfile

import (
	"math/rand/v2"
	"path"
	"strings"
	"syscall"
	"testing"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const (
	notRenamed = "old[a=1 b[c=2 ] d=3 ] "
	renamed    = "new[a=1 b[c=2 ] d=3 ] "
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// image returns a disk with directories that cannot be renamed.
func image(t *testing.T) (*crashfs.FS, *faultfs.FS) {
	disk := crashfs.New()
	check(t, disk.MkdirAll("/data/old/b"))
	for name, content := range map[string]string{"a": "1", "b/c": "2", "d": "3"} {
		check(t, WriteSynced(disk, "/data/old/"+name, []byte(content)))
	}
	check(t, disk.SyncAll("/data"))
	overlay := faultfs.New(disk)
	overlay.Add(faultfs.Rule{Kind: faultfs.Rename, Err: syscall.EXDEV, Match: func(op faultfs.Op) bool {
		return op.Name == "/data/old" || op.Name == "/data/old/b"
	}})
	return disk, overlay
}

func tree(t *testing.T, fsys vfs.FS, dir string) (text string) {
	entries, err := fsys.List(dir)
	check(t, err)
	for _, e := range entries {
		if e.IsDir() {
			text += e.Name() + "[" + tree(t, fsys, path.Join(dir, e.Name())) + "] "
			continue
		}
		content, err := vfs.ReadFile(fsys, path.Join(dir, e.Name()), 10)
		check(t, err)
		text += e.Name() + "=" + string(content) + " "
	}
	return text
}

// atEveryCut calls visit with what a power cut before each change could leave.
func atEveryCut(disk *crashfs.FS, fsys *faultfs.FS, visit func(*crashfs.FS)) {
	random := rand.New(rand.NewPCG(1, 2))
	fsys.Observe(func(op faultfs.Op) {
		if !op.Kind.Changes() {
			return
		}
		for _, policy := range []crashfs.Policy{crashfs.LoseAll(), crashfs.KeepAll(), crashfs.Random(), crashfs.Random()} {
			visit(disk.CrashClone(random, policy))
		}
	})
}

func TestPowerCutsInRenameDirAndItsUndoing(t *testing.T) {
	restart := func(fsys vfs.FS) string {
		check(t, UndoRenames(fsys, "/data"))
		got := tree(t, fsys, "/data")
		if got != notRenamed && got != renamed {
			t.Fatalf("a power cut has left %s", got)
		}
		return got
	}
	disk, overlay := image(t)
	atEveryCut(disk, overlay, func(first *crashfs.FS) {
		fsys := faultfs.New(first)
		atEveryCut(first, fsys, func(second *crashfs.FS) { restart(second) })
		restart(fsys)
	})
	check(t, RenameDir(overlay, "/data/old", "/data/new"))
	check(t, overlay.SyncDir("/data"))
	if got := tree(t, disk.CrashClone(rand.New(rand.NewPCG(1, 2)), crashfs.LoseAll()), "/data"); got != renamed {
		t.Errorf("the durable result is %s", got)
	}
}

func TestFailedRenameDirChangesNothing(t *testing.T) {
	for calls := 0; ; calls++ {
		disk, overlay := image(t)
		overlay.Add(faultfs.Rule{After: calls, Times: 1, Err: syscall.ENOSPC})
		if RenameDir(overlay, "/data/old", "/data/new") == nil {
			return
		}
		if got := tree(t, disk, "/data"); got != notRenamed {
			t.Fatalf("an error after %d calls has left %s", calls, got)
		}
	}
}

func TestUndoRenamesReplacesNoFile(t *testing.T) {
	disk, _ := image(t)
	staged := "/data/" + StagingDir + "/old"
	check(t, disk.MkdirAll(staged))
	check(t, WriteSynced(disk, staged+"/a", []byte("other")))
	if err := UndoRenames(disk, "/data"); err == nil || !strings.Contains(err.Error(), "move the other away") {
		t.Fatalf("got %v", err)
	}
	check(t, disk.Rename(staged+"/a", "/away"))
	check(t, UndoRenames(disk, "/data"))
	if got := tree(t, disk, "/data"); got != notRenamed {
		t.Errorf("got %s", got)
	}
}
