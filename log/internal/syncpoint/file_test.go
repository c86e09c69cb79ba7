package syncpoint

import (
	"encoding/hex"
	"log/slog"
	"math/rand/v2"
	"syscall"
	"testing"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func example() Point {
	return Point{TopicID: [16]byte{1, 15: 2}, Offset: 220, Segment: 200, Position: 4096, LeaderEpoch: 3}
}

func openExample(t *testing.T, fsys vfs.FS) *File {
	t.Helper()
	f := Read(fsys, "/")
	f.Open(slog.New(slog.DiscardHandler))
	t.Cleanup(f.Close)
	f.Advance("t-0", example())
	if err := f.SetCommitLog(CommitLog{InUse: true, Next: 7}); err != nil {
		t.Fatal(err)
	}
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestFormat8(t *testing.T) {
	const want = "08abcb1883ae7b47ce421dd6639f2d4c01000000000000000000000000000002" +
		"00000000000000dc00000000000000c8000000000000100000000003d5f2f631" +
		"e3b0c44298fc1c149afbf4c8996fb92400000000000000070100000000000000" +
		"000000000000000000000000000000000000000000000000000000005122614c"
	disk := crashfs.New()
	openExample(t, disk)
	b, err := vfs.ReadFile(disk, "/"+FileName, maxFileSize)
	if got := hex.EncodeToString(b); err != nil || got != want {
		t.Errorf("the file is %s: %v", got, err)
	}
	if f := Read(disk, "/"); f.Point("t-0") != example() || f.CommitLog() != (CommitLog{InUse: true, Next: 7}) {
		t.Errorf("read %+v and %+v", f.Point("t-0"), f.CommitLog())
	}
	for i := range slotSize {
		b[i] ^= 1
		if _, _, ok := decodeSlot(b); ok {
			t.Errorf("a wrong bit in byte %d is not noticed", i)
		}
		b[i] ^= 1
	}
}

func TestRetractionOutlastsAPowerCut(t *testing.T) {
	for _, failing := range []faultfs.Kind{faultfs.SyncAll, faultfs.Write, faultfs.Sync} {
		disk := crashfs.New()
		fsys := faultfs.New(disk)
		f := openExample(t, fsys)
		fsys.Add(faultfs.Rule{Kind: failing, Err: syscall.ENOSPC})
		f.Retract("t-0")
		if err := f.Sync(); err != nil {
			t.Fatal(err)
		}
		after := disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
		if p := Read(after, "/").Point("t-0"); p != (Point{}) {
			t.Errorf("while %v fails, %+v is back", failing, p)
		}
	}
}
