package setaside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/prose"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/log/vfs"
)

// NoteFile tells a person why its directory was set aside.
const NoteFile = "gregor-set-aside.txt"

// Advice says how to get the records of a directory back.
const Advice = "print or delete it with gregor repair"

// Command lists what is set aside.
func Command() advice.Line { return decision.Command(protocol.SetAsideKind) }

// Moved is the reason for a log that is probably not needed. It is not reported as missing data.
const Moved = "its replica was moved to another broker"

const (
	recheckInterval = time.Second
	maxNoteSize     = 4096
)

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

// Report has the marked directories of a broker.
type Report struct {
	fs     vfs.FS
	broker int32
	added  chan struct{}

	mu    sync.Mutex
	dirs  []string
	moved map[string]bool
}

// NewReport returns a report of those strays that are marked.
func NewReport(fsys vfs.FS, strays []string, broker int32) *Report {
	r := &Report{fs: fsys, broker: broker, added: make(chan struct{}, 1), moved: map[string]bool{}}
	r.dirs = slices.DeleteFunc(slices.Clone(strays), r.lacksNote)
	for _, dir := range r.dirs {
		r.moved[dir] = r.wasMoved(dir)
	}
	return r
}

// Add reports a directory that has been marked since.
func (r *Report) Add(dir string) {
	moved := r.wasMoved(dir)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moved[dir] = moved
	if !slices.Contains(r.dirs, dir) {
		r.dirs = append(r.dirs, dir)
	}
	select {
	case r.added <- struct{}{}:
	default:
	}
}

// Watch follows the removal of the directories until ctx ends.
func (r *Report) Watch(ctx context.Context) {
	for backoff.Sleep(ctx, recheckInterval) == nil {
		dirs := r.list()
		for _, dir := range dirs {
			if r.lacksNote(dir) {
				r.remove(dir)
			}
		}
		if len(dirs) == 0 {
			select {
			case <-r.added:
			case <-ctx.Done():
			}
		}
	}
}

// Problems is the health check.
func (r *Report) Problems() (all []problem.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var dirs, moved []string
	for _, dir := range r.dirs {
		if r.moved[dir] {
			moved = append(moved, dir)
		} else {
			dirs = append(dirs, dir)
		}
	}
	if len(moved) > 0 {
		all = append(all, problem.Problem{
			Kind: problem.MovedReplicasKept, Subject: problem.Broker(r.broker),
			Cause: fmt.Sprintf("broker %d keeps %s of replicas that were moved away during an upgrade or after a "+
				"kill, such as %s", r.broker, prose.Count(len(moved), "log"), slices.Min(moved)),
			Fix:     "delete it, unless the metadata was restored from a backup",
			Command: Command(),
		})
	}
	if len(dirs) == 0 {
		return all
	}
	return append(all, problem.Problem{
		Kind: problem.RecordsSetAside, Subject: problem.Broker(r.broker),
		Cause: fmt.Sprintf("broker %d has set aside %s with records that the metadata does not account for, such as %s",
			r.broker, prose.Count(len(dirs), "log"), slices.Min(dirs)),
		Fix:     "print the records, and delete them if you do not need them",
		Command: Command(),
	})
}

func (r *Report) list() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.dirs)
}

func (r *Report) remove(dir string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dirs = slices.DeleteFunc(r.dirs, func(other string) bool { return other == dir })
}

func (r *Report) lacksNote(dir string) bool {
	_, err := r.fs.Stat(filepath.Join(dir, NoteFile))
	return errors.Is(err, fs.ErrNotExist)
}

func (r *Report) wasMoved(dir string) bool {
	note, err := vfs.ReadFile(r.fs, filepath.Join(dir, NoteFile), maxNoteSize)
	return err == nil && bytes.Contains(note, []byte(Moved))
}
