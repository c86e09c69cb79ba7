package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/files/textfile"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// Checkpoint files, in the order in which they are written.
const (
	recoveryPoints = iota
	highWatermarks
	logStarts
	cleanOffsets
	checkpointFiles
)

// checkpointNames are the names of the files.
func checkpointNames() [checkpointFiles]string {
	return [checkpointFiles]string{
		recoveryPoints: "recovery-point-offset-checkpoint",
		highWatermarks: "replication-offset-checkpoint",
		logStarts:      "log-start-offset-checkpoint",
		cleanOffsets:   "cleaner-offset-checkpoint",
	}
}

// maxCheckpointSize allows 950,000 partitions with the longest names.
const maxCheckpointSize = 256 << 20

// offsets is the content of a checkpoint file.
type offsets map[TopicPartition]int64

var errCheckpoint = errors.New("not a valid checkpoint")

// parseCheckpoint reads "0", the number of entries, and a line "topic partition offset" for each. Anything else makes the whole
// file invalid: which part of it is true cannot be told.
func parseCheckpoint(b []byte) (offsets, error) {
	text, err := textfile.Decode(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
	}
	version, text := nextLine(text)
	if version != "0" {
		return nil, fmt.Errorf("%w: version is %.20q, known is 0", errCheckpoint, version)
	}
	count, text := nextLine(text)
	n, err := strconv.ParseUint(count, 10, 31)
	const shortest = len("t 0 0\n")
	if err != nil || n > uint64(len(text)+1)/uint64(shortest) {
		return nil, fmt.Errorf("%w: the number of entries is %.20q in %d bytes", errCheckpoint, count, len(text))
	}
	entries := make(offsets, n)
	for range n {
		var line string
		line, text = nextLine(text)
		tp, offset, ok := parseEntry(line)
		if !ok {
			return nil, fmt.Errorf("%w: entry %.80q", errCheckpoint, line)
		}
		entries[tp] = offset
	}
	if len(text) > 0 || uint64(len(entries)) != n {
		return nil, fmt.Errorf("%w: %d bytes beyond the last entry, %d different of %d", errCheckpoint, len(text), len(entries), n)
	}
	return entries, nil
}

// nextLine ignores the spaces and blank lines that an editor leaves.
func nextLine(text string) (line, rest string) {
	line, rest, _ = strings.Cut(text, "\n")
	return strings.TrimSpace(line), strings.TrimSpace(rest)
}

func parseEntry(line string) (tp TopicPartition, offset int64, ok bool) {
	topic, rest, ok1 := strings.Cut(line, " ")
	partition, off, ok2 := strings.Cut(rest, " ")
	n, err1 := strconv.ParseInt(partition, 10, 32)
	offset, err2 := strconv.ParseInt(off, 10, 64)
	tp = TopicPartition{Topic: topic, Partition: int32(n)}
	return tp, offset, ok1 && ok2 && err1 == nil && err2 == nil && offset >= 0 && tp.valid()
}

// equal takes no time for a map that is compared with itself, as most are when a partition is created or truncated.
func (o offsets) equal(other offsets) bool {
	return reflect.ValueOf(o).Pointer() == reflect.ValueOf(other).Pointer() || maps.Equal(o, other)
}

// format sorts the topics and then the numbers of each. Comparing names for every pair of partitions took most of the
// time of a checkpoint.
func (o offsets) format() []byte {
	type entry struct {
		partition int32
		offset    int64
	}
	byTopic, size := map[string][]entry{}, len("0\n2147483647\n")
	for tp, offset := range o {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], entry{tp.Partition, offset})
		size += len(tp.Topic) + len(" 999 999999\n")
	}
	b := fmt.Appendf(make([]byte, 0, size), "0\n%d\n", len(o))
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		entries := byTopic[topic]
		slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.partition, b.partition) })
		for _, e := range entries {
			b = append(append(b, topic...), ' ')
			b = append(strconv.AppendInt(b, int64(e.partition), 10), ' ')
			b = append(strconv.AppendInt(b, e.offset, 10), '\n')
		}
	}
	return b
}

func compareNames(a, b TopicPartition) int {
	if a.Topic == b.Topic {
		return cmp.Compare(a.Partition, b.Partition)
	}
	return strings.Compare(a.Topic, b.Topic)
}

// checkpointSet is the content of all checkpoint files.
type checkpointSet [checkpointFiles]offsets

// readCheckpoints reads what is there. A file that does not parse counts as empty and is reported. Kafka makes the cleaner's empty.
func readCheckpoints(fsys vfs.FS, dir string, report func(file string, err error)) (checkpointSet, error) {
	var set checkpointSet
	for i, name := range checkpointNames() {
		path := filepath.Join(dir, name)
		b, ok, err := readIfThere(fsys, path, maxCheckpointSize)
		if err != nil {
			return set, fmt.Errorf("reading a checkpoint: %w", err)
		}
		if !ok || i == cleanOffsets && len(b) == 0 {
			continue
		}
		if set[i], err = parseCheckpoint(b); err != nil {
			report(path, err)
		}
	}
	return set, nil
}

// write replaces the files whose content changed since old, and syncs dir. It returns what is there now: for a file that
// failed, the old; with an error of the sync, all old.
func (set checkpointSet) write(fsys vfs.FS, dir string, old checkpointSet) (checkpointSet, error) {
	var errs []error
	wrote := false
	for i, name := range checkpointNames() {
		if set[i].equal(old[i]) {
			continue
		}
		if err := replaceFile(fsys, dir, name, set[i].format()); err != nil {
			errs = append(errs, err)
			set[i] = old[i]
			continue
		}
		wrote = true
	}
	if wrote {
		if err := fsys.SyncDir(dir); err != nil {
			// Whoever writes the same next must not find that it is there already.
			return old, errors.Join(append(errs, err)...)
		}
	}
	return set, errors.Join(errs...)
}

// replaceFile replaces a small file in dir, which the caller syncs.
func replaceFile(fsys vfs.FS, dir, name string, content []byte) error {
	return atomicfile.Replace(fsys, filepath.Join(dir, name), content)
}

// readIfThere reads a small file; ok is false if there is none.
func readIfThere(fsys vfs.FS, name string, limit int64) (b []byte, ok bool, err error) {
	b, err = vfs.ReadFile(fsys, name, limit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return b, err == nil, err
}

// Recovery takes a gap between segments above the recovery point for a power cut, and ends the log there. That is
// right for a new partition, but not for one whose recovery point an operator deleted or left in another directory.

// lostRecoveryPoint reports whether a partition lacks a recovery point for another reason than being new.
func (d *Dir) lostRecoveryPoint(tp TopicPartition) bool {
	has := func(d *Dir) bool {
		_, ok := d.read[recoveryPoints][tp]
		return ok
	}
	return !has(d) && (d.clean || d.read[recoveryPoints] == nil || slices.ContainsFunc(d.siblings, has))
}

// CheckpointedRecoveryPoint is the offset from which a start after a crash would check the log of tp, 0 if unknown.
func (s *Set) CheckpointedRecoveryPoint(tp TopicPartition) int64 {
	_, d := s.find(tp)
	if d == nil {
		return 0
	}
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	return d.checkpoints.onDisk[recoveryPoints][tp]
}

// createRecoveryPoints writes an empty checkpoint before the first partition is created, so that a missing file means
// a deleted one. The caller holds checkpoints.
func (d *Dir) createRecoveryPoints() error {
	if d.checkpoints.created || d.read[recoveryPoints] != nil || len(d.checkpoints.onDisk[recoveryPoints]) > 0 {
		return nil
	}
	err := replaceFile(d.opts.FS, d.Path(), checkpointNames()[recoveryPoints], offsets{}.format())
	if err == nil {
		err = d.opts.FS.SyncDir(d.Path())
	}
	d.checkpoints.created = err == nil
	return advise(err)
}
