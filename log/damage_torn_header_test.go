package log

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"gregor/log/batch"
)

func TestHeaderThatAPowerCutHasTornIsCorrectedWithoutAWarning(t *testing.T) {
	for name, test := range map[string]struct {
		start  int // of the second batch
		stored byte
		warns  bool
	}{
		"zeros up to the end of the sector": {start: sectorSize - 8},
		"other bytes":                       {start: sectorSize - 8, stored: 1, warns: true},
		"zeros beyond the sector":           {start: sectorSize - 4, warns: true},
	} {
		o := options(newFS(t))
		l := mustOpen(t, o)
		first := batchOf(t, 1, 300, 1000, batch.Options{})
		mustAppend(t, l, batchOf(t, 1, 300+test.start-len(first), 1000, batch.Options{}))
		for range 3 {
			mustAppend(t, l, batchOf(t, 1, 300, 1000, batch.Options{}))
		}
		must(t, l.Close())
		file, err := o.FS.Open(filepath.Join(testDir, fileName(0, logExt)))
		must(t, err)
		_, err = file.WriteAt(bytes.Repeat([]byte{test.stored}, 8), int64(test.start)) // its base offset
		must(t, err)
		must(t, file.Close())

		var lines strings.Builder
		o.Logger = slog.New(slog.NewTextHandler(&lines, nil))
		l = mustOpen(t, o)
		warns := strings.Contains(lines.String(), "check the disk")
		if l.EndOffset() != 4 || warns != test.warns {
			t.Errorf("%s: the log ends at %d, and the start has logged:\n%s", name, l.EndOffset(), lines.String())
		}
		must(t, l.Close())
	}
}
