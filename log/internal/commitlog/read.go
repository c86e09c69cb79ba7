package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// Names of the file in its log directory.
const (
	FileName = "gregor-commitlog"
	// DamagedName is given to the file by gregor repair, to go on with what can be read. The loss is still reported.
	DamagedName = FileName + ".damaged"
	// StaleName is a file that is never read again. It is kept because it may have records that no segment has.
	StaleName = FileName + ".stale"
	newName   = FileName + ".tmp"
)

// ErrDamaged is a commit log that lacks frames before its end.
var ErrDamaged error = damage{}

type damage struct{}

func (damage) Error() string { return "commit log is damaged" }

// Names returns the name of the file, and the name that it needs for a replay of what can be read.
func (damage) Names() (file, accepted string) { return FileName, DamagedName }

// Place says where an append belongs.
type Place struct {
	Segment  int64 // base offset
	Position int64 // of its first byte in the segment
	End      int64 // the log end offset after it
}

// Entry is an append that is in the file.
type Entry struct {
	Place
	Size    int
	TopicID [16]byte

	sequence uint64
	at       int64 // of its bytes in the file
	crc      uint32
}

// Contents is what a commit log holds.
type Contents struct {
	// Path is empty if there is no file.
	Path string
	// Entries are those that are not void, by partition and oldest first.
	Entries map[string][]Entry
	// Missing is set by Recover if frames are missing.
	Missing *MissingFrames

	damaged bool // the file must take no more frames
	header
	next   uint64   // the sequence number after the last frame
	newest []uint64 // for each chunk, the sequence number of its last frame that counts, or 0
	// written has, for each chunk, the position from which on it has only zeros.
	written []int
	// unacknowledged are the positions of the intact frames behind a hole, which do not count.
	unacknowledged []int64
}

// NeedsStart reports whether frames are missing, and no operator has allowed a replay without them.
func (c *Contents) NeedsStart() bool { return c.Missing != nil && filepath.Base(c.Path) != DamagedName }

// Read examines the commit log of dir, and changes nothing. It ends at the first torn or missing frame in flight.
func Read(fsys vfs.FS, dir string) (*Contents, error) {
	c, err := read(fsys, dir, readOptions{})
	if err == nil && c.NeedsStart() {
		return nil, c.Missing
	}
	return c, err
}

type readOptions struct {
	recorded syncpoint.CommitLog
	segments vfs.FS // if set, damaged frames are compared with the segments
}

func read(fsys vfs.FS, dir string, o readOptions) (*Contents, error) {
	for _, name := range []string{FileName, DamagedName} {
		if c, err := readFile(fsys, filepath.Join(dir, name), o); !errors.Is(err, fs.ErrNotExist) {
			return c, err
		}
	}
	return Empty(), nil
}

// Empty returns the contents of a directory without a commit log.
func Empty() *Contents { return &Contents{header: header{tail: 1}, next: 1} }

// maxBrokenRun is how far beyond the last intact frame the sequence number of a broken one is believed.
const maxBrokenRun = chunkSize / blockSize

// reader collects the frames of a file.
type reader struct {
	Contents
	readOptions
	file    vfs.File
	failure error // of a read
	frames  []readFrame
	broken  map[uint64]brokenFrame // by sequence number
	names   map[string]string      // so that each name is allocated once
}

type readFrame struct {
	framePosition
	start   int64 // in the file
	entries []namedEntry
}

// brokenFrame is what can be read of a frame with a wrong checksum.
type brokenFrame struct {
	durableBelow uint64
	names        []string
}

type namedEntry struct {
	name string
	void bool
	Entry
}

func readFile(fsys vfs.FS, path string, o readOptions) (*Contents, error) {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	r := &reader{
		Contents: Contents{Path: path, Entries: map[string][]Entry{}},
		file:     file, readOptions: o,
		broken: map[uint64]brokenFrame{}, names: map[string]string{},
	}
	if err := r.read(); err != nil && !errors.As(err, &r.Missing) {
		return nil, err
	}
	if filepath.Base(path) == DamagedName {
		r.damaged = true
	} else if r.Missing != nil && r.failure != nil {
		return nil, fmt.Errorf("%w: %s: %w; check the disk. Restore the directory, or on a node of a cluster empty it so "+
			"that it is copied from the others. To accept the loss of the last acknowledged records, run gregor repair "+
			"with the broker's --data-dir or --config", ErrDamaged, path, r.failure)
	}
	c := r.Contents
	return &c, nil
}

func (r *reader) read() error {
	r.tail, r.next = 1, 1
	if err := r.readHeader(); err != nil {
		return err
	}
	size, err := r.file.Size()
	if err != nil {
		return err
	}
	var damage error
	buf := make([]byte, chunkSize)
	for chunk := 0; chunk < r.chunks && chunkStart(chunk) < size; chunk++ {
		damage = cmp.Or(damage, r.readChunk(chunk, buf))
	}
	r.failure = damage
	if size < chunkStart(r.chunks) {
		damage = fmt.Errorf("it has %d bytes instead of %d", size, chunkStart(r.chunks))
	}
	slices.SortFunc(r.frames, func(a, b readFrame) int { return cmp.Compare(a.sequence, b.sequence) })
	if damage == nil {
		r.dropUnacknowledged(r.durableBelow())
	}
	missing, before, suspects := r.apply()
	switch {
	case damage != nil:
		return r.lost(damage, 0, nil)
	case r.recorded.InUse && r.next < r.recorded.Next:
		return r.lost(errors.New("its last writes are damaged, or it is an old copy"), 0, suspects)
	case missing > 0:
		cause := fmt.Errorf("%d of its writes cannot be read, and the first of them was durable", missing)
		return r.lost(cause, before, suspects)
	}
	return nil
}

// readHeader takes the newer copy. Chunks are used again only when both are written, so either alone is right too.
func (r *reader) readHeader() error {
	found, failure := false, errNoHeader
	for i := range int64(headerCount) {
		b := make([]byte, headerSize)
		n, err := r.file.ReadAt(b, i*blockSize)
		if err != nil && !errors.Is(err, io.EOF) {
			r.failure = err // the other copy may do
		}
		h, err := decodeHeader(b[:n])
		if err == nil && (!found || h.tail > r.tail || h.chunks > r.chunks) {
			r.header, found = h, true
		} else if err != nil && err != errNoHeader {
			return fmt.Errorf("commit log %s cannot be read: %w", r.Path, err)
		}
	}
	if !found {
		return r.lost(failure, 0, nil)
	}
	return nil
}

func (r *reader) readChunk(chunk int, buf []byte) (damage error) {
	start := chunkStart(chunk)
	n, err := r.file.ReadAt(buf, start)
	if err != nil && !errors.Is(err, io.EOF) {
		damage = err
	}
	r.newest, r.written = append(r.newest, 0), append(r.written, writtenBytes(buf[:n]))
	for at := 0; at < n; at += blockSize {
		position, entries, found, intact := openFrame(buf[at:n], r.id)
		if !found || position.sequence < r.tail {
			continue
		}
		decoded, whole := r.decode(entries, position.sequence, start+int64(at+frameHeaderSize))
		if !intact && whole && r.segments != nil && r.inSegments(buf[at:n]) {
			intact, r.damaged = true, true
			for i := range decoded {
				decoded[i].Size, decoded[i].crc = 0, checksum(nil) // there is nothing to replay
			}
		}
		if intact && whole {
			r.frames = append(r.frames, readFrame{position, start + int64(at), decoded})
			at += wholeBlocks(frameHeaderSize+len(entries)) - blockSize
			continue
		}
		broken := r.broken[position.sequence]
		broken.durableBelow = max(broken.durableBelow, position.durableBelow)
		for _, e := range decoded {
			broken.names = append(broken.names, e.name)
		}
		r.broken[position.sequence] = broken
	}
	return damage
}

// decode returns the entries in b, which begins at position at of the file.
func (r *reader) decode(b []byte, sequence uint64, at int64) (entries []namedEntry, whole bool) {
	for rest := b; len(rest) > 0; {
		var e entry
		if e, rest, whole = cutEntry(rest); !whole {
			return nil, false
		}
		name, known := r.names[string(e.name)]
		if !known {
			name = string(e.name)
			r.names[name] = name
		}
		entries = append(entries, namedEntry{name, e.kind == kindVoid, Entry{
			Place: e.at, Size: len(e.data), TopicID: e.topicID,
			sequence: sequence, at: at + int64(len(b)-len(rest)-len(e.data)), crc: checksum(e.data),
		}})
	}
	return entries, true
}

// durableBelow returns the sequence number below which all frames are known to have been durable.
func (r *reader) durableBelow() (proven uint64) {
	if r.recorded.InUse {
		proven = r.recorded.Next
	}
	next := max(r.tail, 1)
	for _, f := range r.frames {
		proven, next = max(proven, f.durableBelow), f.sequence+1
	}
	for sequence, f := range r.broken {
		if sequence <= next+maxBrokenRun {
			proven = max(proven, f.durableBelow)
		}
	}
	return proven
}

// dropUnacknowledged leaves out the frames behind the first hole, unless the missing frame was provably durable.
// Frames are acknowledged in order, so none of them was.
func (r *reader) dropUnacknowledged(durableBelow uint64) {
	next, whole := max(r.tail, 1), 0
	for whole < len(r.frames) && r.frames[whole].sequence <= next {
		next = r.frames[whole].sequence + 1
		whole++
	}
	if next < durableBelow {
		return
	}
	for _, f := range r.frames[whole:] {
		r.unacknowledged = append(r.unacknowledged, f.start)
	}
	r.frames = r.frames[:whole]
}

// apply fills Entries. It returns the number of missing frames, the sequence number after the last of them, and their
// partitions if those can all be read.
func (r *reader) apply() (missing, before uint64, suspects []string) {
	r.next = max(r.tail, 1)
	known := true
	skipTo := func(sequence uint64) {
		if sequence > r.next {
			missing, before = missing+sequence-r.next, sequence
		}
		for s := r.next; known && s < sequence; s++ {
			suspects, known = append(suspects, r.broken[s].names...), len(r.broken[s].names) > 0
		}
	}
	for i, f := range r.frames {
		r.frames[i].entries = nil // so that they are not all in memory twice
		skipTo(f.sequence)
		r.next = f.sequence + 1
		r.newest[(f.start-chunkStart(0))/chunkSize] = f.sequence
		for _, e := range f.entries {
			if e.void {
				delete(r.Entries, e.name)
			} else {
				r.Entries[e.name] = append(r.Entries[e.name], e.Entry)
			}
		}
	}
	// Even a broken frame shows which earlier ones were durable.
	for s := r.next + maxBrokenRun; s > r.next; s-- {
		if r.broken[s].durableBelow > r.next {
			skipTo(s + 1)
			break
		}
	}
	if !known {
		return missing, before, nil
	}
	return missing, before, suspects
}

// lost describes missing frames. Without suspects, any partition may be affected.
func (r *reader) lost(cause error, before uint64, suspects []string) *MissingFrames {
	r.damaged = true
	missing := &MissingFrames{path: r.Path, cause: cause, before: before}
	if len(suspects) > 0 {
		missing.suspects = listNames(suspects)
	} else if len(r.Entries) > 0 {
		missing.suspects = listNames(slices.Collect(maps.Keys(r.Entries))) + ", or of other partitions,"
	}
	return missing
}

func listNames(names []string) string {
	const most = 20
	slices.Sort(names)
	names = slices.Compact(names)
	quoted := make([]string, min(len(names), most))
	for i := range quoted {
		quoted[i] = strconv.Quote(names[i])
	}
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(quoted, ", "), len(names)-most)
	}
	return strings.Join(quoted, ", ")
}
