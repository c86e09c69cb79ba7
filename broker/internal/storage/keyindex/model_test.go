package keyindex

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/storage/committed"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
)

const testDir = "/data/t-0"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// model is a log with its indexes, whose chunks are tiny.
type model struct {
	*partition
	t       *testing.T
	builder *builder
	now     time.Time
	full    bool
}

func newModel(t *testing.T, fsys vfs.FS) *model {
	m := &model{t: t, now: time.Unix(1e9, 0)}
	m.builder = &builder{
		limits: limits{minBytes: 300, maxBytes: 3000, maxEntries: 30}, source: source{pace: func() error { return nil }},
	}
	m.open(fsys)
	return m
}

// open is a start of the broker.
func (m *model) open(fsys vfs.FS) {
	l, err := log.Open(log.Options{FS: fsys, Dir: testDir, LogStart: -1, Config: log.Config{
		SegmentBytes: 12_000, Compacted: true, FlushMessages: math.MaxInt64, SegmentMs: math.MaxInt64 / 2,
	}})
	must(m.t, err)
	m.t.Cleanup(l.Abandon)
	m.partition = &partition{log: l, Indexer: New(Config{
		FS: fsys, Logger: slog.New(slog.DiscardHandler),
		DiskFull: func(string) bool { return m.full }, Now: func() time.Time { return m.now },
	})}
}

func (m *model) catchUp() {
	for m.update(m.t.Context(), m.builder) {
	}
}

func (m *model) write(o batch.Options, value []byte, keys ...[]byte) {
	var b batch.Builder
	b.Reset(o)
	for _, key := range keys {
		b.Append(1, key, value)
	}
	built, err := b.Finish(nil)
	must(m.t, err)
	header, err := batch.ReadHeader(built)
	must(m.t, err)
	_, err = m.log.Append(built, header, log.AppendOptions{})
	must(m.t, err)
}

func (m *model) writeKeys(keys ...string) {
	for _, key := range keys {
		m.write(batch.Options{}, make([]byte, 400), []byte(key))
	}
}

// testKeys has the empty key, one whose length needs two bytes, and some that differ only at their start.
func testKeys() (keys [][]byte) {
	for i := range 12 {
		keys = append(keys, fmt.Appendf(nil, "%d-key", i))
	}
	return append(keys, []byte{}, bytes.Repeat([]byte{0xff}, 70))
}

// scan returns the offsets of each key, the newest first, without any shortcut.
func (m *model) scan() map[string][]int64 {
	var reader committed.Reader
	var record batch.Record
	offsets := make(map[string][]int64)
	reader.Forward(m.log, committed.Readable(m.log, committed.ReadCommitted), committed.ReadCommitted)
	for reader.NextBatch() {
		for reader.NextRecord(&record) {
			if record.Key != nil {
				offsets[string(record.Key)] = slices.Insert(offsets[string(record.Key)], 0, record.Offset)
			}
		}
	}
	must(m.t, reader.Err())
	return offsets
}

// find searches a span as a broker does, and also returns how many offsets it had to read.
func (m *model) find(key []byte, span committed.Span) (offsets []int64, read int64) {
	var reader committed.Reader
	var record batch.Record
	for _, segment := range committed.Segments(m.log, span) {
		next := segment.To
		for c := range m.Candidates(m.log, segment, key) {
			if c.To > next || c.From > c.To || c.From < segment.From {
				m.t.Fatalf("candidate %v after offset %d of %v", c, next, segment)
			}
			next, read = c.From, read+c.Len()
			reader.Backward(m.log, c.Segment, committed.ReadCommitted)
			reader.SkipOtherKeys(key)
			for reader.NextBatch() {
				for first := len(offsets); reader.NextRecord(&record); {
					if record.Key != nil && bytes.Equal(record.Key, key) {
						offsets = slices.Insert(offsets, first, record.Offset)
					}
				}
			}
			must(m.t, reader.Err())
		}
		if next != segment.From {
			m.t.Fatalf("the candidates of %v end at %d", segment, next)
		}
	}
	return offsets, read
}

func (m *model) all() committed.Span { return committed.Readable(m.log, committed.ReadCommitted) }

func (m *model) wantScan(after string, span committed.Span, keys ...[]byte) {
	m.t.Helper()
	scanned := m.scan()
	for _, key := range keys {
		want := slices.DeleteFunc(slices.Clone(scanned[string(key)]),
			func(offset int64) bool { return offset < span.From || offset >= span.To })
		if got, _ := m.find(key, span); !slices.Equal(got, want) {
			m.t.Fatalf("after %s, key %q in %v: the index finds %v, a scan %v", after, key, span, got, want)
		}
	}
}

func (m *model) files() (paths []string) {
	entries, err := m.FS.List(m.log.Dir())
	must(m.t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ext) {
			paths = append(paths, filepath.Join(m.log.Dir(), e.Name()))
		}
	}
	return paths
}

func (m *model) read(path string) []byte {
	content, err := vfs.ReadFile(m.FS, path, 1<<20)
	must(m.t, err)
	return content
}

func (m *model) replace(path string, content []byte) {
	must(m.t, (&segmentIndex{fs: m.FS, log: m.log, id: m.segmentOf(path)}).write(content, 0))
}

func (m *model) segmentOf(path string) log.SegmentID {
	ids := m.log.SegmentIDs()
	return ids[max(0, slices.IndexFunc(ids, func(id log.SegmentID) bool { return fileName(id) == filepath.Base(path) }))]
}

// damage changes an index file as a disk or an operator might.
func (m *model) damage(r *rand.Rand) {
	files := m.files()
	if len(files) == 0 {
		return
	}
	path := files[r.IntN(len(files))]
	content := m.read(path)
	at := r.IntN(len(content) + 1)
	switch r.IntN(5) {
	case 0:
		must(m.t, m.FS.Remove(path))
		return
	case 1:
		content = content[:at]
	case 2:
		clear(content[at:min(at+100, len(content))])
	case 3:
		content = m.read(files[r.IntN(len(files))])
	default:
		content = append(content, 0)
		content[at] ^= 1 << r.IntN(8)
	}
	m.replace(path, content)
}
