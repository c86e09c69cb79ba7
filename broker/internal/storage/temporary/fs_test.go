package temporary

import (
	"errors"
	"syscall"
	"testing"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestOtherDirectoriesAreSynced(t *testing.T) {
	inner := faultfs.New(crashfs.New())
	isSync := func(op faultfs.Op) bool { return op.Kind == faultfs.Sync || op.Kind == faultfs.SyncDir }
	inner.Add(faultfs.Rule{Match: isSync, Err: syscall.EIO})
	fsys := (&Dir{path: "/data"}).SkipSyncs(inner)
	for dir, want := range map[string]error{"/data": nil, "/data/t-0": nil, "/data-archive": syscall.EIO} {
		if err := fsys.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		file, err := fsys.Create(dir + "/file")
		if err != nil {
			t.Fatal(err)
		}
		if !errors.Is(file.Sync(), want) || !errors.Is(fsys.SyncDir(dir), want) {
			t.Errorf("the syncs in %s do not return %v", dir, want)
		}
	}
}
