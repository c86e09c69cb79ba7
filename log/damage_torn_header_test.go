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
		stored byte
		warns  bool
	}{
		"zeros up to the end of the sector": {stored: 0},
		"other bytes":                       {stored: 1, warns: true},
	} {
		o := options(newFS(t))
		l := mustOpen(t, o)
		const start = sectorSize - 8 // so that the base offset of the second batch ends with the sector
		first := batchOf(t, 1, 300, 1000, batch.Options{})
		mustAppend(t, l, batchOf(t, 1, 300+start-len(first), 1000, batch.Options{}))
		for range 3 {
			mustAppend(t, l, batchOf(t, 1, 300, 1000, batch.Options{}))
		}
		must(t, l.Close())
		file, err := o.FS.Open(filepath.Join(testDir, fileName(0, logExt)))
		must(t, err)
		_, err = file.WriteAt(bytes.Repeat([]byte{test.stored}, 8), start)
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
