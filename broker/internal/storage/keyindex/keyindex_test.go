package keyindex

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"gregor/broker/internal/storage/committed"
	"gregor/internal/testkit/seedtest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/producer"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func (m *model) writeRandom(r *rand.Rand, producerID int64) {
	all, keys := append(testKeys(), nil), make([][]byte, 1+r.IntN(8))
	if r.IntN(20) == 0 {
		keys = make([][]byte, 40) // too many for a chunk
	}
	for i := range keys {
		keys[i] = all[r.IntN(len(all))]
	}
	value := make([]byte, r.IntN(120))
	switch r.IntN(10) {
	case 0:
		m.write(batch.Options{Codec: batch.Codec(1 + r.IntN(4))}, value, keys...)
	case 1:
		m.write(batch.Options{Transactional: true, Producer: &batch.Producer{ID: producerID}}, value, keys...)
		_, err := m.log.AppendMarker(producer.Marker{ProducerID: producerID, Commit: r.IntN(2) == 0}, 0)
		must(m.t, err)
	case 2:
		_, err := m.log.AppendSet(0, func(base int64) ([]byte, error) {
			var b batch.Builder
			b.Reset(batch.Options{BaseOffset: base})
			for _, key := range keys {
				b.Append(1, key, value)
			}
			built, err := b.Finish(nil)
			must(m.t, err)
			return new(batch.Downgrader).Set(nil, built, batch.SetOptions{Magic: 1, Codec: batch.Codec(2 * r.IntN(2))})
		})
		must(m.t, err)
	default:
		m.write(batch.Options{}, value, keys...)
	}
}

// change does something to the log or its indexes, and says what.
func (m *model) change(r *rand.Rand, step int) string {
	all := committed.Span{From: m.log.StartOffset(), To: m.log.EndOffset()}
	switch r.IntN(12) {
	case 0:
		must(m.t, m.log.Flush())
		_, err := m.log.Clean(m.t.Context(), log.CleanOptions{
			Bound: m.log.RecoveryPoint(), Index: compact.Limits{Bytes: 1 << 16, Load: 0.9}, BufferBytes: 512,
		})
		must(m.t, err)
		return "compaction"
	case 1, 6:
		must(m.t, m.log.TruncateTo(all.To-r.Int64N(min(all.Len(), 100)+1)))
		for _, p := range m.log.Producers() { // a transaction that has lost its marker would hide all that follows
			if m.log.HasOpenTxn(p.ProducerID, 0) {
				_, err := m.log.AppendMarker(producer.Marker{ProducerID: p.ProducerID}, 0)
				must(m.t, err)
			}
		}
		if r.IntN(3) > 0 { // after a restart, as in Kafka, the cut segment gets other records at the same positions
			must(m.t, m.log.Close())
			m.open(m.FS)
		}
		for i := range 20 {
			m.writeRandom(r, int64(100*step+50+i))
		}
		return "truncation"
	case 2:
		must(m.t, m.log.AdvanceStart(all.From+r.Int64N(m.all().Len()/3+1)))
		return "retention"
	case 3:
		m.damage(r)
		return "damage"
	case 4:
		m.open(m.FS.(*crashfs.FS).CrashClone(r, crashfs.Random()))
		return "a power cut"
	case 5:
		must(m.t, m.log.Close())
		m.open(m.FS)
		return "a restart"
	}
	for i := range r.IntN(20) {
		m.writeRandom(r, int64(100*step+i))
	}
	return "appends"
}

func TestIndexEqualsScan(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 4, 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 1))
			m := newModel(t, crashfs.New())
			keys := testKeys()
			for step := range 60 {
				m.builder.minBytes = 300 << (step % 6) // the larger ones leave tails
				what := m.change(r, step)
				m.wantScan(what, m.all(), keys[r.IntN(len(keys))])
				if r.IntN(3) > 0 { // otherwise changes pile up, as they do while Kafka runs on the directory
					m.update(t.Context(), m.builder)
				}
				span := m.all()
				m.wantScan(what+" and indexing", span, keys[r.IntN(len(keys))], keys[r.IntN(len(keys))])
				span.From += r.Int64N(span.Len() + 1)
				span.To -= r.Int64N(span.Len() + 1)
				m.wantScan(what+" and indexing", span, keys[r.IntN(len(keys))])
			}
			m.catchUp()
			m.wantScan("catching up", m.all(), keys...)
			if m.failures.Load() > 0 {
				t.Errorf("%d failures", m.failures.Load())
			}
			for _, path := range m.files() {
				if testDir+"/"+fileName(m.segmentOf(path)) != path {
					t.Errorf("%s has no segment", path)
				}
			}
		})
	}
}

func (m *model) wantRead(key string, want int64) {
	m.t.Helper()
	if _, read := m.find([]byte(key), m.all()); read != want {
		m.t.Fatalf("a search for %q reads %d offsets, want %d", key, read, want)
	}
}

func TestShortChunksAreMerged(t *testing.T) {
	m := newModel(t, crashfs.New())
	for i := range 40 {
		m.writeKeys(fmt.Sprint(i))
		m.catchUp()
		m.wantRead("0", 1)
	}
	_, closed := m.indexOf(m.log.SegmentIDs()[0])
	if len(closed) != 4 {
		t.Errorf("a segment of 12,000 bytes has %d chunks", len(closed))
	}

	must(t, m.log.Close())
	m.open(m.FS)
	m.wantRead("none", 40)
	m.full = true // so the files must be used as they are
	m.catchUp()
	m.wantRead("none", 0)

	m.track(nil)
	if m.wantRead("none", 40); len(m.files()) > 0 || !m.log.FoundAtOpen(ext) {
		t.Errorf("files %v, found at the start: %v", m.files(), m.log.FoundAtOpen(ext))
	}
}

// The size, the offsets and the first and last batch are the same before and after.
func TestASegmentThatWasRewrittenWhileTheBrokerWasDown(t *testing.T) {
	m := newModel(t, crashfs.New())
	m.writeKeys("a", "b", "c")
	m.catchUp()
	must(t, m.log.TruncateTo(0))
	m.writeKeys("a", "x", "c")
	must(t, m.log.Close())
	m.open(m.FS)
	m.catchUp()
	m.wantScan("the rewrite", m.all(), []byte("x"), []byte("b"))
	m.wantRead("x", 1)
}

func TestNoDamagedByteHidesARecord(t *testing.T) {
	m := newModel(t, crashfs.New())
	m.writeKeys("a", "b", "a")
	m.catchUp()
	path := m.files()[0]
	good := m.read(path)
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 1
		m.replace(path, bad)
		m.wantScan(fmt.Sprint("damage at byte ", i), m.all(), []byte("a"), []byte("b"))
		m.catchUp()
		m.wantRead("b", 1)
	}
	if got, want := m.damaged.Load(), int64(len(good)-headerSize); got != want { // lookups have the header in memory
		t.Errorf("built again %d times, want %d", got, want)
	}
}

func TestAFullDiskOnlyDelaysTheIndex(t *testing.T) {
	disk := faultfs.New(crashfs.New())
	m := newModel(t, disk)
	m.writeKeys("a", "b")
	m.full = true
	if m.catchUp(); len(m.files()) > 0 {
		t.Fatalf("wrote %v", m.files())
	}
	m.full = false
	heal := disk.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*" + ext, Err: syscall.ENOSPC, Short: 90})
	m.catchUp()
	m.catchUp()
	if m.wantRead("a", 2); m.failures.Load() != 1 || len(m.read(m.files()[0])) > 0 || m.log.Err() != nil {
		t.Fatalf("%d failures, log: %v", m.failures.Load(), m.log.Err())
	}
	heal()
	m.now = m.now.Add(2 * retryAfter)
	m.catchUp()
	m.wantRead("a", 1)
}

func TestAMovedLog(t *testing.T) {
	m := newModel(t, crashfs.New())
	m.writeKeys("a", "b")
	m.catchUp()
	must(t, m.FS.MkdirAll("/other/t-0"))
	must(t, m.log.NewMove("/other/t-0").Finish(t.Context(), log.Committer{}, func() (string, error) { return "/other/t-0", nil }))
	m.wantRead("a", 2)
	m.catchUp()
	m.wantRead("a", 1)
}

func TestALogThatIsDeletedDuringABuildIsNoFailure(t *testing.T) {
	m := newModel(t, crashfs.New())
	m.writeKeys("a", "b")
	m.DiskFull = func(string) bool { // the last step before the build
		m.builder.source.pace = m.log.Delete
		return false
	}
	if m.catchUp(); m.failure != nil {
		t.Error(m.failure)
	}
}

// FuzzFile changes a chunk with many buckets. It must give the same answer or none.
func FuzzFile(f *testing.F) {
	const n = 600
	var entries []uint64
	for i := range uint64(n) {
		entries = append(entries, uint64(hashOf(fmt.Append(nil, i%500)))<<32|i)
	}
	s := &chunk{header: header{Version: version, To: n, End: 1 << 30, Entries: n}}
	good := s.encode(nil, entries)
	f.Add(uint16(0), []byte{}, uint16(7))
	f.Add(uint16(0), good, uint16(499))
	f.Add(uint16(headerSize), make([]byte, 48), uint16(1))
	f.Add(uint16(headerSize), good[headerSize+slotSize:], uint16(2))
	f.Fuzz(func(t *testing.T, at uint16, patch []byte, key uint16) {
		hash := hashOf(fmt.Append(nil, key))
		want, _, err := s.lookup(bytes.NewReader(good), hash)
		must(t, err)
		if found := len(want) > 0 && want[0].From == int64(key); found != (key < 500) {
			t.Fatalf("key %d is at %v", key, want)
		}
		changed := bytes.Clone(good)
		copy(changed[int(at)%len(good):], patch)
		if got, _, err := s.lookup(bytes.NewReader(changed), hash); err == nil && !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}

		// With a checksum that fits, any header must still be harmless.
		if len(patch) >= headerSize {
			copy(changed, patch)
			sum := checksum(0, changed[:headerSize-4])
			copy(changed[headerSize-4:], []byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
		}
		if other, err := readChunk(bytes.NewReader(changed), 0); err == nil {
			spans, _, _ := other.lookup(bytes.NewReader(changed), hash)
			if slices.ContainsFunc(spans, func(c committed.Span) bool { return c.From < other.From || c.To > other.To }) {
				t.Fatalf("%v is outside %+v", spans, other)
			}
		}
	})
}

func TestATailSparesReadingWithoutAFile(t *testing.T) {
	m := newModel(t, crashfs.New())
	m.builder.minBytes = 1 << 20
	for i := range 20 {
		m.writeKeys(fmt.Sprint(i))
		m.wantRead("none", 1)
		m.catchUp()
		m.wantRead("none", 0)
		m.wantScan("a write", m.all(), []byte("0"), fmt.Append(nil, i))
	}
	if files := m.files(); len(files) > 0 {
		t.Errorf("there are the files %v", files)
	}
}

func TestAFullTailRulesOutMostKeys(t *testing.T) {
	var full tail
	for i := range maxTailKeys {
		full.add(&chunk{header: header{To: 9}}, []uint64{uint64(hashOf(fmt.Appendf(nil, "order-%d", i))) << 32})
	}
	const tries = 10_000
	present := 0
	for i := range maxTailKeys + tries {
		if full.lacks(hashOf(fmt.Appendf(nil, "order-%d", i)), 0) == 0 {
			present++
		} else if i < maxTailKeys {
			t.Fatalf("key %d is ruled out", i)
		}
	}
	if wrong := present - maxTailKeys; wrong > tries/40 {
		t.Errorf("%d of %d absent keys are taken for present", wrong, tries)
	}
}
