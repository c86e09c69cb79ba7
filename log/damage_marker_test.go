package log

import (
	"bytes"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// The transaction index is rebuilt from the markers, so a damaged one could make aborted records visible.
func TestDamagedMarkerLeavesTheTransactionIndexAlone(t *testing.T) {
	for name, mask := range map[string]byte{"one bit": 1, "two bits": 3} {
		t.Run(name, func(t *testing.T) {
			o, _ := txnLog(t, true)
			before := txnFiles(t, o)
			oldest := slices.Sorted(maps.Keys(before))[0]
			changeMarkerTypes(t, o.FS, filepath.Join(o.Dir, strings.TrimSuffix(oldest, txnExt)+logExt), mask)
			l := mustOpen(t, o)
			_, err := l.AbortedIn(0, l.EndOffset())
			if _, damaged := errors.AsType[*CorruptError](err); damaged != (mask != 1) {
				t.Errorf("listing the aborted transactions returns %v", err)
			}
			must(t, l.Close())
			after := txnFiles(t, o)
			for name, want := range before {
				if !bytes.Equal(after[name], want) {
					t.Errorf("%s has changed", name)
				}
			}
		})
	}
}

func changeMarkerTypes(t *testing.T, fsys vfs.FS, segment string, mask byte) {
	const typePos = batch.HeaderSize + 8
	b, err := vfs.ReadFile(fsys, segment, 1<<20)
	must(t, err)
	for rest := b; len(rest) > 0; {
		h, err := batch.ReadHeader(rest)
		must(t, err)
		if h.Control() {
			rest[typePos] ^= mask
		}
		size, err := batch.EntrySize(rest)
		must(t, err)
		rest = rest[size:]
	}
	must(t, writeFile(fsys, segment, b))
}
