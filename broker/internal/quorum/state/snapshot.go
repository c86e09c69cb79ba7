package state

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"gregor/internal/meta"
)

// A snapshot is, in this order:
//
//	magic, format, applied index
//	number of sessions, each: id, member, incarnation, floor, number of results, each: seq, cause, text
//	the root node: name, data, version, birth, owner + 1, sequence, number of children, each child in the same form
//	CRC-32C of all that, in four big-endian bytes
//
// Sessions, results and children are sorted, so equal machines write equal bytes.
const (
	snapshotMagic  = "gregor-quorum-snapshot"
	snapshotFormat = 1

	// maxData limits the data of a node. It is far above MaxEntry because meta.Local, which a snapshot may be copied
	// from, has no limit.
	maxData = 256 << 20
	// maxText limits names and the texts of errors. A text may quote a path as long as an entry.
	maxText = 2 * MaxEntry
)

// causes lists the results of a Multi by their stored numbers.
func causes() []error {
	return []error{nil, meta.ErrNoNode, meta.ErrNodeExists, meta.ErrBadVersion, meta.ErrNotEmpty, meta.ErrBadPath}
}

// restoredError is the error of a Multi that came in a snapshot.
type restoredError struct {
	text  string
	cause error
}

func (e *restoredError) Error() string { return e.text }
func (e *restoredError) Unwrap() error { return e.cause }

// Snapshot is the state of a Machine at one index. Later entries do not change it.
type Snapshot struct {
	header []byte // all that precedes the root
	root   *node
}

// Snapshot returns the present state, in a time that does not depend on the size of the tree. It fails if the machine
// has stopped, because raft would then discard entries that were never applied.
func (m *Machine) Snapshot() (*Snapshot, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.err != nil {
		return nil, m.err
	}
	b := appendNumbers(appendString(nil, snapshotMagic), snapshotFormat, m.applied, uint64(len(m.sessions)))
	byNode := func(a, b *session) int { return cmp.Compare(a.Member.Node, b.Member.Node) }
	for _, s := range slices.SortedFunc(maps.Values(m.sessions), byNode) {
		b = appendMember(appendNumbers(b, s.ID), s.Member)
		b = appendNumbers(b, s.Incarnation, s.floor, uint64(len(s.results)))
		for _, seq := range slices.Sorted(maps.Keys(s.results)) {
			b = appendResult(appendNumbers(b, seq), s.results[seq])
		}
	}
	return &Snapshot{header: b, root: m.root}, nil
}

func appendResult(b []byte, err error) []byte {
	if err == nil {
		return appendString(appendNumbers(b, 0), "")
	}
	cause := slices.IndexFunc(causes(), func(cause error) bool { return errors.Is(err, cause) })
	return appendString(appendNumbers(b, uint64(cause)), err.Error())
}

// WriteTo implements io.WriterTo. It takes no lock of the Machine.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	e := &snapshotEncoder{to: w, table: crc32.MakeTable(crc32.Castagnoli), buf: slices.Clone(s.header)}
	e.node(s.root)
	e.flush()
	e.buf = binary.BigEndian.AppendUint32(e.buf, e.sum)
	e.flush()
	return e.written, e.err
}

type snapshotEncoder struct {
	to      io.Writer
	table   *crc32.Table
	sum     uint32
	buf     []byte
	written int64
	err     error
}

func (e *snapshotEncoder) node(n *node) bool {
	e.buf = appendString(appendString(e.buf, n.name), n.data)
	e.buf = appendNumbers(e.buf, uint64(uint32(n.version)), uint64(n.born), uint64(int64(n.owner)+1),
		uint64(n.sequence), uint64(count(n.children)))
	if len(e.buf) >= 32<<10 {
		e.flush()
	}
	return e.err == nil && visit(n.children, e.node)
}

func (e *snapshotEncoder) flush() {
	if e.err == nil {
		var n int
		n, e.err = e.to.Write(e.buf)
		e.written += int64(n)
		e.sum = crc32.Update(e.sum, e.table, e.buf)
	}
	e.buf = e.buf[:0]
}

// Restore replaces the state with a snapshot, and fires all watches. After an error the state is unchanged.
func (m *Machine) Restore(r io.Reader) error {
	in := &checksumReader{from: bufio.NewReaderSize(r, 32<<10), table: crc32.MakeTable(crc32.Castagnoli)}
	d := &snapshotDecoder{decoder: decoder{from: in}, sessions: map[int32]*session{}}
	if d.string(len(snapshotMagic)) != snapshotMagic {
		d.fail("it does not begin with %q", snapshotMagic)
	}
	if format := d.uint64(); format > snapshotFormat {
		return newerFormat("the snapshot", format, snapshotFormat)
	} else if format != snapshotFormat {
		d.fail("format %d does not exist", format)
	}
	applied := d.uint64()
	for n := d.uint64(); n > 0 && d.err == nil; n-- {
		d.session()
	}
	root := d.node(nil)
	d.checksum(in.sum)
	if d.end(); d.err != nil {
		return fmt.Errorf("%w: read the snapshot: %w", meta.ErrDamaged, d.err)
	}

	m.write.Lock()
	defer m.write.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return m.err
	}
	m.root, m.sessions, m.applied = root, d.sessions, applied
	for path := range m.watchers {
		m.notify(path)
	}
	m.wake()
	return nil
}

// snapshotDecoder also checks what the Machine relies on: valid and sorted names, and an owner for each ephemeral node.
type snapshotDecoder struct {
	decoder
	sessions map[int32]*session
	path     []byte // of the node being read; empty for the root
}

func (d *snapshotDecoder) session() {
	s := newSession(Session{ID: d.uint64(), Member: d.member(), Incarnation: d.uint64()})
	s.floor = d.uint64()
	causes := causes()
	for n := d.uint64(); n > 0 && d.err == nil; n-- {
		seq, cause, text := d.uint64(), causes[d.number(uint64(len(causes)-1))], d.string(maxText)
		s.results[seq] = nil
		if cause != nil {
			s.results[seq] = &restoredError{text: text, cause: cause}
		}
	}
	if d.sessions[s.Member.Node] != nil {
		d.fail("node %d has two sessions", s.Member.Node)
	}
	d.sessions[s.Member.Node] = s
}

// node reads a node with its descendants. after is nil for the root, and else the name of the previous sibling or "".
func (d *snapshotDecoder) node(after *string) *node {
	n := &node{
		name: d.string(maxText), data: d.string(maxData), version: d.int32(), born: int64(d.uint64()),
		owner: int32(d.number(math.MaxInt32+1) - 1), sequence: uint32(d.int32()),
	}
	children := int(d.number(math.MaxInt32))
	if after == nil {
		if n.name != "" || n.owner != noOwner {
			d.fail("the root has a name or an owner")
		}
	} else {
		defer func(size int) { d.path = d.path[:size] }(len(d.path))
		d.path = append(append(d.path, '/'), n.name...)
		if n.name <= *after || strings.Contains(n.name, "/") || !meta.ValidPath(string(d.path)) {
			d.fail("the path %.200q is not valid, or is out of order", d.path)
		}
		*after = n.name
	}
	if n.owner != noOwner {
		if s := d.sessions[n.owner]; s != nil && children == 0 {
			s.ephemeral[string(d.path)] = struct{}{}
		} else {
			d.fail("the ephemeral node %.200q has children, or no session", d.path)
		}
	}
	if d.err == nil {
		var previous string
		n.children, d.err = build(children, func() (*node, error) {
			child := d.node(&previous)
			return child, d.err
		})
	}
	return n
}

func (d *snapshotDecoder) checksum(want uint32) {
	if d.err != nil {
		return
	}
	var b [4]byte
	if _, err := io.ReadFull(d.from, b[:]); err != nil {
		d.readFailed(err)
	} else if got := binary.BigEndian.Uint32(b[:]); got != want {
		d.fail("its checksum is %08x, but that of its content is %08x", got, want)
	}
}

// checksumReader sums the bytes that have been read through it.
type checksumReader struct {
	from  *bufio.Reader
	table *crc32.Table
	sum   uint32
	one   [1]byte
}

func (r *checksumReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.sum = crc32.Update(r.sum, r.table, p[:n])
	return n, err
}

func (r *checksumReader) ReadByte() (byte, error) {
	b, err := r.from.ReadByte()
	if err == nil {
		r.one[0] = b
		r.sum = crc32.Update(r.sum, r.table, r.one[:])
	}
	return b, err
}
