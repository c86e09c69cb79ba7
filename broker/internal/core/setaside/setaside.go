package setaside

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/prose"
	"gregor/log/vfs"
)

// NoteFile tells a person why its directory was set aside. The broker only checks that it exists.
const NoteFile = "gregor-set-aside.txt"

// Advice says how to get the records of a directory back.
const Advice = "read it with gregor log dump --records, or serve it again as docs/operations/old-metadata.md describes"

const recheckInterval = time.Second

// Mark durably writes the note. Call it before the directory is renamed, so that a crash leaves none unreported.
func Mark(fsys vfs.FS, dir, reason string) error {
	f, err := fsys.Create(filepath.Join(dir, NoteFile))
	if errors.Is(err, fs.ErrExist) {
		return fsys.SyncDir(dir)
	}
	if err != nil {
		return err
	}
	text := fmt.Sprintf("This directory was set aside because %s.\nYou can %s.\n", reason, Advice)
	_, err = f.WriteAt([]byte(text), 0)
	return errors.Join(err, f.Sync(), f.Close(), fsys.SyncDir(dir))
}

// Watch returns the health check for the marked directories that are in logDirs now. It follows their removal until
// ctx ends.
func Watch(ctx context.Context, fsys vfs.FS, logDirs []string, broker int32) func() []health.Problem {
	var marked atomic.Pointer[[]string]
	marked.Store(new(withNotes(fsys, strays(fsys, logDirs))))
	go func() {
		for len(*marked.Load()) > 0 && ctxtime.Sleep(ctx, recheckInterval) == nil {
			marked.Store(new(withNotes(fsys, *marked.Load())))
		}
	}()
	return func() []health.Problem {
		dirs := *marked.Load()
		if len(dirs) == 0 {
			return nil
		}
		return []health.Problem{{Kind: "records_set_aside", Text: fmt.Sprintf(
			"broker %d has set aside %s with records that the metadata is too old for, such as %s; %s; "+
				"delete it if you do not need it", broker, prose.Count(len(dirs), "log"), dirs[0], Advice)}}
	}
}

func strays(fsys vfs.FS, logDirs []string) (dirs []string) {
	for _, logDir := range logDirs {
		entries, _ := fsys.List(logDir) // a log directory that cannot be read is reported as offline
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), "-stray") {
				dirs = append(dirs, filepath.Join(logDir, e.Name()))
			}
		}
	}
	return dirs
}

func withNotes(fsys vfs.FS, dirs []string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		_, err := fsys.Stat(filepath.Join(dir, NoteFile))
		return errors.Is(err, fs.ErrNotExist)
	})
}
