package log

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"gregor/log/batch"
)

func TestSwapWithAWrongOffsetReplacesNothing(t *testing.T) {
	one := func(offset int64, key string) []byte {
		var w batch.Builder
		w.Reset(batch.Options{BaseOffset: offset})
		w.Append(1, []byte(key), []byte("value"))
		b, err := w.Finish(nil)
		must(t, err)
		return b
	}
	for _, offset := range []int64{1, 3, 65} { // only the first is right
		o := options(newFS(t))
		must(t, o.FS.MkdirAll(o.Dir))
		for base, key := range []string{"a", "a", "b", "c", "d"} {
			put(t, o.FS, o.Dir, fileName(int64(base), logExt), one(int64(base), key))
		}
		put(t, o.FS, o.Dir, fileName(0, logExt+swapExt), one(offset, "a"))
		o.Config.Compacted = true
		l, err := Open(o)
		if err == nil {
			must(t, l.Close())
		}
		if _, damaged := errors.AsType[*CorruptError](err); damaged != (offset != 1) {
			t.Errorf("offset %d: %v", offset, err)
		}
		if !slices.Contains(fileNames(t, o), fileName(2, logExt)) {
			t.Errorf("offset %d: a segment that was not compacted is gone", offset)
		}
		must(t, o.FS.RemoveAll(filepath.Join(o.Dir, fileName(0, logExt+swapExt)))) // as the error advises
		must(t, mustOpen(t, o).Close())
	}
}
