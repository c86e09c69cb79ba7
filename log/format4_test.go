package log

import (
	"archive/zip"
	"io/fs"
	"path"
	"path/filepath"
	"testing"

	"gregor/log/batch"
)

// format4 returns the options of a log that has the files of the fixture's partition retried-0 in a subdirectory,
// or in its own directory if that is "".
func format4(t *testing.T, subdirectory string) Options {
	stored, err := zip.OpenReader("../testdata/format4/data.zip")
	must(t, err)
	defer stored.Close()
	names, err := fs.Glob(stored, "data/retried-0/*")
	must(t, err)
	o, dir := options(newFS(t)), filepath.Join(testDir, subdirectory)
	must(t, o.FS.MkdirAll(dir))
	for _, name := range names {
		content, err := fs.ReadFile(stored, name)
		must(t, err)
		must(t, writeFile(o.FS, filepath.Join(dir, path.Base(name)), content))
	}
	return o
}

func TestFormat4Batches(t *testing.T) {
	l := mustOpen(t, format4(t, ""))
	defer l.Abandon()
	if got := l.producers.Batches(); len(got) != 5 { // before a retry has made the log search for them
		t.Errorf("the start has restored the batches %+v, want five", got)
	}
	for sequence, offset := range []int64{0, 1, 3, 4, 5} {
		b := batchOf(t, 1, 2, 1000, batch.Options{Producer: &batch.Producer{ID: 7, Sequence: int32(sequence)}})
		if a := mustAppend(t, l, b); !a.Duplicate || a.BaseOffset != offset {
			t.Errorf("the retry of sequence %d got %+v, want a duplicate at %d", sequence, a, offset)
		}
	}
}

// The names are spelled out, because a crash of an earlier release may have left them.
func TestFormat4Rebuild(t *testing.T) {
	for subdirectory, end := range map[string]int64{"rebuild": 0, "rebuild-complete": 6, "rebuild-replacing": 6} {
		o := format4(t, subdirectory)
		must(t, writeFile(o.FS, filepath.Join(testDir, "rebuild-needed"), nil))
		l := mustOpen(t, o)
		if l.EndOffset() != end || !l.NeedsRebuild() {
			t.Errorf("with %s, the log ends at %d instead of %d, or needs no rebuild", subdirectory, l.EndOffset(), end)
		}
		if _, err := o.FS.List(filepath.Join(testDir, subdirectory)); err == nil {
			t.Errorf("%s is left", subdirectory)
		}
		l.Abandon()
	}
}
