package repair

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/internal/core/cluster"
	"gregor/log/vfs"
)

func TestChangedStampIsIgnored(t *testing.T) {
	const stored = `{"directory":"D","run":7,"ended":true,"checksum":264453250}`
	r, dir := newRuns(&Config{FS: vfs.OS(), Logger: slog.New(slog.DiscardHandler)}, 1), t.TempDir()
	for text, want := range map[string]int64{
		stored: 7, strings.Replace(stored, ":7", ":6", 1): 0, `{"directory":"D","run":5,"ended":true}`: 5,
	} {
		if err := os.WriteFile(filepath.Join(dir, cluster.RunFile), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := r.read(dir).Run; got != want {
			t.Errorf("%s gives run %d, want %d", text, got, want)
		}
	}
}
