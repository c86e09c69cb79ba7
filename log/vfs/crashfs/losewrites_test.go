package crashfs

import (
	"errors"
	"math/rand/v2"
	"testing"

	"gregor/log/vfs"
)

func TestLostWritesAreNotSavedByALaterSync(t *testing.T) {
	const stored = "old\x00\x00\x00"
	for evict, cached := range map[bool]string{false: "oldnew", true: stored} {
		disk := New()
		f, err := disk.Create("/f")
		if err != nil {
			t.Fatal(err)
		}
		write := func(s string, off int64) error {
			_, err := f.WriteAt([]byte(s), off)
			return err
		}
		err = errors.Join(write("old", 0), disk.SyncAll("/"), write("new", 3), disk.LoseWrites("/f", evict), f.Sync())
		if err != nil {
			t.Fatal(err)
		}
		after := disk.CrashClone(rand.New(rand.NewPCG(1, 1)), LoseAll())
		for fsys, want := range map[*FS]string{disk: cached, after: stored} {
			if got, err := vfs.ReadFile(fsys, "/f", 100); err != nil || string(got) != want {
				t.Errorf("evict %t: the file holds %q, %v; want %q", evict, got, err, want)
			}
		}
	}
}
