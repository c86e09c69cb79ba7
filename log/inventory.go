package log

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/log/vfs"
)

// inventory lists the files in a log's directory.
type inventory struct {
	bases     []int64              // of the .log files, ascending
	files     map[fileKey]struct{} // .index, .timeindex, .txnindex and .batches files
	snapshots []int64              // ascending
	links     []string             // paths of segment files that are symbolic links
	epochs    bool                 // there is a leader-epoch-checkpoint
	made      bool                 // Open has created the directory
}

type fileKey struct {
	base int64
	ext  string
}

// takeInventory lists the directory, or creates it. It first completes or undoes an interrupted rebuild or compaction,
// and removes the temporary files and deleted segments that an earlier process left.
func (l *Log) takeInventory(contents string) (*inventory, error) {
	dir := l.Dir()
	inv := &inventory{files: make(map[fileKey]struct{})}
	entries, err := l.fs.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		inv.made = true
		return inv, l.fs.MkdirAll(dir)
	}
	if err != nil {
		return nil, err
	}
	recoverSwaps := func(entries []fs.DirEntry) (bool, error) { return l.recoverSwaps(entries, contents) }
	for _, finish := range []func([]fs.DirEntry) (bool, error){l.endRebuild, recoverSwaps} {
		changed, err := finish(entries)
		if err == nil && changed {
			entries, err = l.fs.List(dir)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, e := range entries {
		if err := inv.add(l, e); err != nil {
			return nil, err
		}
	}
	return inv, l.removeOrphans(inv)
}

func (inv *inventory) add(l *Log, e fs.DirEntry) error {
	name := e.Name()
	if name == TierDir {
		return l.readTierMark()
	}
	if name == LossFile {
		return l.readLosses()
	}
	switch filepath.Ext(name) {
	case deletedExt, cleanedExt, ".tmp":
		path := filepath.Join(l.Dir(), name)
		l.logger.Info("removing a file that an earlier process left", "file", path)
		return l.fs.Remove(path)
	}
	if name == epochFile {
		inv.epochs = true
	}
	offset, ext, ok := parseFileName(name)
	if !ok {
		return nil
	}
	switch ext {
	case logExt:
		inv.bases = append(inv.bases, offset)
	case indexExt, timeExt, txnExt, batchesExt:
		inv.files[fileKey{offset, ext}] = struct{}{}
	case snapshotExt:
		inv.snapshots = append(inv.snapshots, offset)
	default:
		l.noteOtherExt(ext)
		if strings.HasPrefix(ext, logExt) {
			l.logger.Warn("a compressed, copied or renamed segment is ignored: it is not served or deleted by retention",
				"file", filepath.Join(l.Dir(), name))
		}
		return nil
	}
	if e.Type()&fs.ModeSymlink != 0 {
		inv.links = append(inv.links, filepath.Join(l.Dir(), name))
	}
	return nil
}

func (inv *inventory) visitLinks(visit func(path string) error) error {
	if visit == nil {
		return nil
	}
	for _, path := range inv.links {
		if err := visit(path); err != nil {
			return err
		}
	}
	return nil
}

// removeOrphans removes indexes without a log, and .batches files without a snapshot.
func (l *Log) removeOrphans(inv *inventory) error {
	for key := range inv.files {
		owners := inv.bases
		if key.ext == batchesExt {
			owners = inv.snapshots
		}
		if _, ok := slices.BinarySearch(owners, key.base); ok {
			continue
		}
		path := filepath.Join(l.Dir(), fileName(key.base, key.ext))
		if key.ext != batchesExt { // Kafka deletes snapshots without knowing of these
			l.logger.Warn("removing an index without its log file", "file", path)
		}
		if err := l.fs.Remove(path); err != nil {
			return err
		}
		delete(inv.files, key)
	}
	return nil
}

// readEpochs loads the leader-epoch-checkpoint. It returns nil if that is missing or unusable, and an empty list if it
// is valid but has no epochs.
func (l *Log) readEpochs(inv *inventory) (epochList, error) {
	if !inv.epochs {
		return nil, nil
	}
	path := filepath.Join(l.Dir(), epochFile)
	b, err := vfs.ReadFile(l.fs, path, maxEpochFile)
	if err == nil && len(b) == 0 {
		return nil, nil // Kafka leaves it so on a follower that has no records
	}
	if err == nil {
		var list epochList
		if list, err = decodeEpochs(b); err == nil {
			return list, nil
		}
	}
	if !errors.Is(err, errEpochFile) {
		return nil, err
	}
	l.logger.Warn("leader epoch checkpoint is not usable, the batches are read instead", "file", path, "error", err)
	return nil, nil
}

// removeAll deletes segments, the newest first, so that a crash leaves no gap in the log.
func removeAll(list []*segment) error {
	for _, s := range slices.Backward(list) {
		if err := s.remove(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) removeIfExists(path string) error {
	if err := l.fs.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// hasIndexes reports whether the offset index and the time index of a segment exist.
func (inv *inventory) hasIndexes(base int64) bool {
	_, index := inv.files[fileKey{base, indexExt}]
	_, times := inv.files[fileKey{base, timeExt}]
	return index && times
}

func (r *recovery) hasSegment(base int64) bool {
	_, found := slices.BinarySearch(r.inv.bases, base)
	return found
}

// fileSize returns the size of the segment at base, or -1 if there is none. The first result is cached.
func (r *recovery) fileSize(base int64) (int64, error) {
	if !r.hasSegment(base) {
		return -1, nil
	}
	if size, ok := r.sizes[base]; ok {
		return size, nil
	}
	info, err := r.fs.Stat(filepath.Join(r.Dir(), fileName(base, logExt)))
	if err != nil {
		return 0, err
	}
	if r.sizes == nil && len(r.inv.bases) > 1 {
		r.sizes = make(map[int64]int64, len(r.inv.bases))
	}
	if r.sizes != nil {
		r.sizes[base] = info.Size()
	}
	return info.Size(), nil
}

// fileEnd reads the headers of the segment at base, and returns the end of its last whole batch.
func (r *recovery) fileEnd(base int64) (logPosition, error) {
	end := logPosition{offset: base, segment: base}
	file, err := r.openRead(fileName(base, logExt))
	if err != nil {
		return end, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return end, err
	}
	buf := r.handles.blocks.get()
	defer r.handles.blocks.put(buf)
	scan := scanner{file: file, end: size, buf: buf.b}
	for err = scan.next(); err == nil; err = scan.next() {
		end.offset, end.pos = scan.entry.LastOffset+1, scan.pos
	}
	if err == io.EOF || isDamage(err) {
		return end, nil
	}
	return end, err
}
