package ledger

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/stamp"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	maxFileSize   = 256 << 20
	retryInterval = time.Second
	// patience is how long a request waits for a disk that hangs.
	patience = 5 * time.Second
	// pausePerEntry separates two writes, so that a series of changes takes a fixed share of the time.
	pausePerEntry = 50 * time.Microsecond
)

// file is a ledger with entries of type E. Every log directory has a copy, and the newest counts.
type file[E any] struct {
	name     string
	fs       vfs.FS
	job      *jobs.Job
	due      chan struct{}
	sequence int64
	encoded  [shards][]byte // the members of each shard's JSON object
	urgent   chan struct{}  // ends the pause between two writes

	mu sync.Mutex
	// Each of these is closed when its write has ended, and nil if there is none.
	pending, writing chan struct{}
	began            time.Time // of the write in progress
	err              error     // of the last write
}

// contents is stored as JSON, in the format of a stamp.
type contents[E any] struct {
	Sequence int64        `json:"sequence"`
	Entries  map[string]E `json:"entries"`
}

// apply encodes the shards of an update.
func (f *file[E]) apply(u update[E]) {
	for i, entries := range u.shards {
		f.encoded[i] = nil
		if len(entries) > 0 {
			object, _ := json.Marshal(entries) // strings and numbers cannot fail
			f.encoded[i] = object[1 : len(object)-1]
		}
	}
}

// encode returns the contents after the updates so far.
func (f *file[E]) encode() []byte {
	parts := [][]byte{fmt.Appendf(nil, `{"sequence":%d,"entries":{`, f.sequence)}
	var comma []byte
	for _, members := range f.encoded {
		if members != nil {
			parts, comma = append(parts, comma, members), []byte{','}
		}
	}
	return stamp.Join(append(parts, []byte("}}"))...)
}

func (c *contents[E]) decode(data []byte) error {
	text := stamp.Decode(data)
	if text == "" {
		return errors.New("its checksum is wrong")
	}
	return json.Unmarshal([]byte(text), c)
}

func readFile[E any](c Config, name string) (*file[E], *table[E]) {
	f := &file[E]{name: name, fs: c.FS, due: make(chan struct{}, 1), urgent: make(chan struct{}, 1)}
	f.job = c.Jobs.Job(jobs.Spec{
		Symptom: "changes of the metadata cannot be noted in the log directories",
		Fix:     jobs.FixDisk + ", and the quorum or ZooKeeper",
	}, "file", name)
	entries := map[string]E{}
	for _, dir := range c.LogDirs {
		path := filepath.Join(dir, name)
		var found contents[E]
		data, err := vfs.ReadFile(c.FS, path, maxFileSize)
		if err == nil {
			err = found.decode(data)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			c.Logger.Warn("file cannot be read and is replaced", "file", path, "error", err)
			f.changed()
		case found.Sequence > f.sequence && found.Entries != nil:
			f.sequence, entries = found.Sequence, found.Entries
		}
	}
	t := new(table[E])
	for name, e := range entries {
		t.set(name, e)
	}
	return f, t
}

// changed has the file written soon. It does not block.
func (f *file[E]) changed() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil {
		f.pending = make(chan struct{})
	}
	signal(f.due)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// await returns when the changes so far are durable, or the disk turns out to be full or to hang.
func (f *file[E]) await(ctx context.Context) {
	f.mu.Lock()
	done := cmp.Or(f.pending, f.writing)
	f.mu.Unlock()
	if done == nil || f.failure() != nil {
		return
	}
	signal(f.urgent)
	select {
	case <-done:
	case <-ctx.Done():
	case <-time.After(patience):
	}
}

// failure returns why a change is not written yet, or nil if the disks work.
func (f *file[E]) failure() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writing != nil && time.Since(f.began) >= patience {
		return errors.New("the disk does not respond")
	}
	return f.err
}

func (f *file[E]) beginWrite() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writing, f.pending = f.pending, nil
	f.began = time.Now()
}

func (f *file[E]) endWrite(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writing != nil {
		close(f.writing)
	}
	f.writing, f.err = nil, err
}

// keepCurrent writes a snapshot after each change. When ctx ends, it makes one more attempt if a change is left.
func (f *file[E]) keepCurrent(ctx context.Context, dirs *logdir.Set, snapshot func() (update[E], error)) {
	for last := false; !last; {
		select {
		case <-f.due:
		case <-ctx.Done():
			if len(f.due) == 0 {
				return
			}
		}
		last = ctx.Err() != nil
		f.beginWrite()
		var u update[E]
		err := f.job.Do(ctx, func(context.Context) (err error) {
			u, err = snapshot()
			f.apply(u) // also after an error, because the table does not repeat it
			if err != nil {
				return err
			}
			return f.write(dirs)
		})
		f.endWrite(err)
		pause := time.Duration(u.size) * pausePerEntry
		if err != nil {
			f.changed()
			pause = retryInterval
		}
		select {
		case <-time.After(pause):
		case <-f.urgent:
		case <-ctx.Done():
		}
	}
}

func (f *file[E]) write(dirs *logdir.Set) (err error) {
	f.sequence++
	data := f.encode()
	for _, dir := range dirs.Usable() {
		err = cmp.Or(err, f.replace(dir, data))
	}
	return err
}

func (f *file[E]) replace(dir string, data []byte) error {
	if err := atomicfile.Replace(f.fs, filepath.Join(dir, f.name), data); err != nil {
		return err
	}
	return f.fs.SyncDir(dir)
}
