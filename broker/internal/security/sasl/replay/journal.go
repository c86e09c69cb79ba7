package replay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/log/vfs"
)

// A journal is a sequence of records: digest, client, time and a CRC-32 of these. The first record has the magic in
// place of a digest, and the floor as its time.
const (
	fileName   = "gregor-kerberos.replay"
	magic      = "gregor-replay-v1"
	recordSize = 32
	// spareRecords keeps a small journal from being rewritten often.
	spareRecords  = 1024
	maxFileBytes  = 4 * maxEntries * recordSize
	retryInterval = 10 * time.Second
)

func header(floor int64) entry { return entry{digest: [16]byte([]byte(magic)), micros: floor} }

func (e entry) appendTo(b []byte) []byte {
	start := len(b)
	b = append(append(b, e.digest[:]...), e.client[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(e.micros))
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b[start:]))
}

// decode passes the intact entries of a journal to add, and reports whether that was all of it.
func decode(content []byte, add func(entry)) (floor int64, complete bool) {
	hasHeader, damaged := false, false
	for r := range slices.Chunk(content, recordSize) {
		if len(r) < recordSize || crc32.ChecksumIEEE(r[:28]) != binary.BigEndian.Uint32(r[28:]) {
			damaged = true
			continue
		}
		if e := (entry{[16]byte(r), [4]byte(r[16:]), int64(binary.BigEndian.Uint64(r[20:]))}); e == header(e.micros) {
			floor, hasHeader = e.micros, true
		} else {
			add(e)
		}
	}
	return floor, hasHeader && !damaged
}

// journal is the file of a Cache, in the first of dirs that can be written.
type journal struct {
	fs      vfs.FS
	dirs    []string
	found   bool     // whether read found a file; like dirs, it does not change afterwards
	file    vfs.File // nil before the first rewrite, and after an error
	size    int64
	failed  time.Time // when no directory could be written
	emptied bool      // whether every journal was marked as incomplete then
}

// read merges the journals of all directories. After an error, entries may be missing.
func (j *journal) read(add func(entry)) (floor int64, err error) {
	for _, dir := range j.dirs {
		path := filepath.Join(dir, fileName)
		content, problem := vfs.ReadFile(j.fs, path, maxFileBytes)
		if errors.Is(problem, fs.ErrNotExist) {
			continue
		}
		j.found = true
		own, complete := decode(content, add)
		if problem == nil && !complete {
			problem = fmt.Errorf("%s is incomplete", path)
		}
		floor, err = max(floor, own), errors.Join(err, problem)
	}
	return floor, err
}

// Floor returns the time up to which the journals in dirs make a broker refuse all logins, and their possible paths.
func Floor(fsys vfs.FS, dirs []string) (floor time.Time, paths []string) {
	j := journal{fs: fsys, dirs: dirs}
	micros, _ := j.read(func(entry) {}) // a start uses what can be read, too
	for _, dir := range dirs {
		paths = append(paths, filepath.Join(dir, fileName))
	}
	return time.UnixMicro(micros), paths
}

func (j *journal) isMostlyStale(live int) bool { return j.size/recordSize > int64(2*live+spareRecords) }

// append reports whether the entries are durable. If not, the journal must be rewritten.
func (j *journal) append(entries []entry) bool {
	var records []byte
	for _, e := range entries {
		records = e.appendTo(records)
	}
	return j.file != nil && j.extend(records) == nil
}

func (j *journal) extend(records []byte) error {
	if _, err := j.file.WriteAt(records, j.size); err != nil {
		return err
	}
	j.size += int64(len(records))
	return j.file.Sync()
}

// rewrite replaces the journal. It does nothing for retryInterval after it has failed.
func (j *journal) rewrite(now time.Time, snapshot func() []byte) (err error) {
	if now.Sub(j.failed).Abs() < retryInterval {
		return nil
	}
	j.close()
	content := snapshot()
	for _, dir := range j.dirs {
		problem := j.create(dir, content)
		if problem == nil {
			j.removeExcept(dir)
			return nil
		}
		j.close()
		err = errors.Join(err, problem)
	}
	var unmarked error
	for _, dir := range j.dirs {
		unmarked = errors.Join(unmarked, j.markIncomplete(dir))
	}
	j.failed, j.emptied = now, unmarked == nil
	return errors.Join(err, unmarked)
}

func (j *journal) create(dir string, content []byte) error {
	path := filepath.Join(dir, fileName)
	temporary := path + ".tmp"
	if err := j.fs.RemoveAll(temporary); err != nil {
		return err
	}
	file, err := j.fs.Create(temporary)
	if err != nil {
		return err
	}
	j.file, j.size = file, 0
	if err := j.extend(content); err != nil {
		return errors.Join(err, j.fs.Remove(temporary))
	}
	if err := j.fs.Rename(temporary, path); err != nil {
		return err
	}
	return j.fs.SyncDir(dir)
}

func (j *journal) removeExcept(current string) {
	for _, dir := range j.dirs {
		if dir != current {
			j.fs.Remove(filepath.Join(dir, fileName)) //nolint:errcheck // one that stays only makes the next start stricter
		}
	}
}

// markIncomplete leaves an empty file, for which even a full disk has room.
func (j *journal) markIncomplete(dir string) error {
	path := filepath.Join(dir, fileName)
	file, err := j.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = j.fs.Create(path)
	}
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(0), file.Sync(), file.Close(), j.fs.SyncDir(dir))
}

func (j *journal) close() {
	if j.file != nil {
		j.file.Close() //nolint:errcheck // it is synced or given up
		j.file = nil
	}
}
