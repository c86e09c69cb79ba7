package log

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// scrubLog is a follower's log whose records are all committed.
type scrubLog struct {
	*Log
	t        *testing.T
	follower *Follower
}

// newScrubLog makes one segment of each part. Every batch but the first of a segment has an index entry.
func newScrubLog(t *testing.T, fsys vfs.FS, compacted bool, parts ...[]byte) scrubLog {
	o := options(fsys)
	o.Config.IndexIntervalBytes, o.Config.Compacted = 1, compacted
	l := scrubLog{Log: mustOpen(t, o), t: t}
	t.Cleanup(l.Abandon)
	l.follower = l.Follow(9)
	for i, part := range parts {
		if i > 0 {
			l.mu.Lock()
			_, err := l.roll(l.list.Load().active())
			l.mu.Unlock()
			must(t, err)
		}
		mustFollow(t, l.follower, part)
	}
	must(t, errors.Join(l.Flush(), l.follower.SetHighWatermark(l.EndOffset())))
	return l
}

func (l scrubLog) file(id SegmentID, ext string) []byte {
	b, err := vfs.ReadFile(l.fs, id.segment.path(ext), 1<<20)
	must(l.t, err)
	return b
}

func (l scrubLog) flip(id SegmentID, ext string, pos int, mask byte) {
	b := l.file(id, ext)
	f, err := l.fs.Open(id.segment.path(ext))
	must(l.t, err)
	_, err = f.WriteAt([]byte{b[pos] ^ mask}, int64(pos))
	must(l.t, errors.Join(err, f.Close()))
}

func (l scrubLog) scrub(id SegmentID) Scrubbed {
	l.t.Helper()
	found, err := l.Scrub(id, ScrubOptions{})
	must(l.t, err)
	return found
}

// between returns the batches that another replica would send for the damage.
func between(records []byte, d Damage) (selected []byte) {
	for len(records) > 0 {
		e := entryAt(records, 0)
		if e.LastOffset >= d.First && e.BaseOffset < d.Next {
			selected = append(selected, records[:e.Size]...)
		}
		records = records[e.Size:]
	}
	return selected
}

func oldMessages(magic byte, offsets ...int64) (set []byte) {
	for _, offset := range offsets {
		body := slices.Concat([]byte{magic, 0}, make([]byte, 8*magic), []byte("\xff\xff\xff\xff\x00\x00\x00\x02ab"))
		set = binary.BigEndian.AppendUint64(set, uint64(offset))
		set = binary.BigEndian.AppendUint32(set, uint32(4+len(body)))
		set = append(binary.BigEndian.AppendUint32(set, crc32.ChecksumIEEE(body)), body...)
	}
	return set
}

func TestEveryFlippedBitIsFoundAndPatched(t *testing.T) {
	for name, parts := range map[string][][]byte{
		"magic 0": {oldMessages(0, 0, 1, 2), oldMessages(0, 3, 4, 5)},
		"magic 1": {oldMessages(1, 0, 1, 2), oldMessages(1, 3, 4, 5)},
		"magic 2": {slices.Concat(leaders(t, 1, 0, 3), leaders(t, 4, 6)), leaders(t, 4, 9, 12, 15)},
	} {
		l := newScrubLog(t, newFS(t), false, parts...)
		for i, id := range l.SegmentIDs() {
			size := len(parts[i]) / 3
			for bit := 0; bit < 8*len(parts[i]); bit += shorttest.Stride() {
				if bit/8%size > batch.HeaderSize && bit%64 != 0 { // the checksum treats the records alike
					continue
				}
				l.flip(id, logExt, bit/8, 1<<(bit%8))
				found := l.scrub(id).Damage
				if len(found) != 1 || found[0].Pos > int64(bit/8) || found[0].End <= int64(bit/8) ||
					found[0].End-found[0].Pos > int64(2*size) {
					t.Fatalf("%s, segment %d, bit %d of byte %d: found %+v", name, i, bit%8, bit/8, found)
				}
				must(t, l.Patch(found[0], between(parts[i], found[0])))
				if after := l.scrub(id); !bytes.Equal(l.file(id, logExt), parts[i]) || after.Damage != nil || after.Reindexed != nil {
					t.Fatalf("%s, segment %d, byte %d: after the patch of %+v: %+v", name, i, bit/8, found, after)
				}
			}
		}
	}
}

func TestARebuildNamesTheReadErrorOfAnIndex(t *testing.T) {
	faults := faultfs.New(newFS(t))
	l := newScrubLog(t, faults, false, leaders(t, 0, 0, 3), leaders(t, 0, 6))
	lines := &logLines{}
	l.logger = lines.logger()
	faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: indexExt, Err: syscall.EIO})
	if found := l.scrub(l.SegmentAt(0)); found.Damage != nil || found.Reindexed == nil {
		t.Fatalf("the scrub finds %+v, want only an index to rebuild", found)
	}
	if !lines.has(syscall.EIO.Error()) || lines.has("is missing") {
		t.Errorf("the warning does not name the read error: %s", lines.buf.String())
	}
}

func TestALowerIndexIntervalCausesNoWarning(t *testing.T) {
	o := options(newFS(t))
	o.Config.IndexIntervalBytes, o.Config.SegmentBytes = 1<<20, 3*smallSegment
	l := mustOpen(t, o)
	follower := l.Follow(9)
	for i := range int64(4) {
		mustFollow(t, follower, batchOf(t, 1, smallSegment*3/4, 1000+i, batch.Options{BaseOffset: i}))
	}
	must(t, errors.Join(l.Flush(), follower.SetHighWatermark(l.EndOffset()), l.Close()))

	lines := &logLines{}
	o.Config.IndexIntervalBytes, o.Logger, o.RecoveryPoint = 1, lines.logger(), 4
	l = mustOpen(t, o)
	t.Cleanup(l.Abandon)
	must(t, l.SegmentAt(0).segment.loadIndexes())
	if !lines.has("rebuilding the indexes") || lines.has("level=WARN") {
		t.Errorf("want a rebuild without a warning: %s", lines.buf.String())
	}
}

func TestDamagedIndexesAreRebuilt(t *testing.T) {
	var sealed []byte
	for i := range int64(4) {
		sealed = append(sealed, batchOf(t, 1, 40, 1000+i, batch.Options{BaseOffset: i})...)
	}
	l := newScrubLog(t, newFS(t), false, sealed, leaders(t, 0, 4))
	for _, ext := range []string{indexExt, timeExt} {
		want := l.file(l.SegmentAt(0), ext)
		for pos := range want {
			l.flip(l.SegmentAt(0), ext, pos, 0x10)
			found := l.scrub(l.SegmentAt(0))
			if found.Damage != nil || found.Reindexed == nil || !bytes.Equal(l.file(l.SegmentAt(0), ext), want) {
				t.Fatalf("byte %d of %s: %+v", pos, ext, found)
			}
		}
	}
	if n := len(readAll(t, l.Log, 0, ToHighWatermark)); n != 5 {
		t.Fatalf("%d batches are left", n)
	}
}

func TestIndexShowsAnOffsetThatHasMovedWithinAGap(t *testing.T) {
	records := leaders(t, 0, 0, 16, 40)
	l := newScrubLog(t, newFS(t), true, records, leaders(t, 0, 50))
	id := l.SegmentAt(0)
	if found := l.scrub(id); found.Damage != nil || found.Reindexed != nil {
		t.Fatalf("gaps alone: %+v", found)
	}
	l.flip(id, logExt, len(records)/3+7, 8) // 16 becomes 24
	found := l.scrub(id).Damage
	if len(found) != 1 || found[0].First != 3 || found[0].Next != 40 {
		t.Fatalf("found %+v", found)
	}
	must(t, l.Patch(found[0], between(records, found[0])))
	if !bytes.Equal(l.file(id, logExt), records) {
		t.Fatal("the patch has not restored the offset")
	}

	// If the other replica has the same offset, it was the index that was damaged.
	l.flip(id, indexExt, 3, 8)
	found = l.scrub(id).Damage
	must(t, l.Patch(found[0], between(records, found[0])))
	if after := l.scrub(id); after.Damage != nil || after.Reindexed == nil {
		t.Fatalf("after the patch: %+v", after)
	}
}

func TestPatchRefusesOtherBatches(t *testing.T) {
	records := leaders(t, 1, 0, 10, 20)
	l := newScrubLog(t, newFS(t), true, records)
	id := l.SegmentAt(0)
	l.flip(id, logExt, len(records)/2, 1)
	d, damaged := l.scrub(id).Damage[0], l.file(id, logExt)
	for name, batches := range map[string][]byte{
		"none":                       nil,
		"more":                       leaders(t, 1, 5, 10),
		"other records of that size": batchOf(t, 3, 40, 2000, batch.Options{BaseOffset: 10, LeaderEpoch: 1}),
		"another epoch":              leaders(t, 2, 10),
		"other offsets":              leaders(t, 1, 19),
		"the same damage":            between(damaged, d),
	} {
		if err := l.Patch(d, batches); !errors.Is(err, ErrOtherBatches) || !bytes.Equal(l.file(id, logExt), damaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	must(t, l.follower.Truncate(20, noCheckpoints))
	if err := l.Patch(d, between(records, d)); !errors.Is(err, ErrSegmentChanged) {
		t.Errorf("after a truncation: %v", err)
	}
}

func TestUnreadableBlockAndShortFileAreDamage(t *testing.T) {
	var records []byte
	for i := range int64(100) {
		records = append(records, leaders(t, 0, 3*i)...)
	}
	size, faults := int64(len(records)/100), faultfs.New(newFS(t))
	l := newScrubLog(t, faults, false, records)
	id := l.SegmentAt(0)
	var bad atomic.Bool
	bad.Store(true)
	faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: logExt, Err: syscall.EIO, Match: func(o faultfs.Op) bool {
		return bad.Load() && o.Off < 8192 && o.Off+int64(o.Len) > 4096
	}})
	found := l.scrub(id).Damage
	if len(found) != 1 || found[0].Pos != 4096/size*size || found[0].End != (8191/size+1)*size ||
		!errors.Is(&found[0].CorruptError, syscall.EIO) {
		t.Fatalf("found %+v", found)
	}
	must(t, l.Patch(found[0], between(records, found[0])))
	bad.Store(false)

	f, err := l.fs.Open(id.segment.path(logExt))
	must(t, err)
	must(t, errors.Join(f.Truncate(90*size+5), f.Close()))
	if found = l.scrub(id).Damage; len(found) != 1 || found[0].First != 270 || found[0].Next != 300 {
		t.Fatalf("in a short file: %+v", found)
	}
	must(t, l.Patch(found[0], between(records, found[0])))
	if !bytes.Equal(l.file(id, logExt), records) {
		t.Fatal("the file is not restored")
	}
}

func TestScrubStopsAtTheHighWatermark(t *testing.T) {
	l := newScrubLog(t, newFS(t), false, leaders(t, 0, 0))
	mustFollow(t, l.follower, leaders(t, 0, 3))
	id := l.SegmentAt(0)
	l.flip(id, logExt, int(id.Size())-1, 1)
	if found := l.scrub(id); found.Damage != nil {
		t.Fatalf("found %+v", found)
	}
}

// Each change happens in the middle of the check, after the file has been opened and before it is judged.
func TestChangeDuringScrubIsNoDamage(t *testing.T) {
	for name, change := range map[string]func(l scrubLog) error{
		"truncation": func(l scrubLog) error { return l.follower.Truncate(3, noCheckpoints) },
		"start over": func(l scrubLog) error { return l.follower.StartOver(50, noCheckpoints) },
		"retention":  func(l scrubLog) error { return l.AdvanceStart(9) },
		"compaction": func(l scrubLog) error {
			_, err := l.Clean(t.Context(), CleanOptions{Bound: l.EndOffset(), Index: compact.Limits{Bytes: 1 << 16, Load: 0.9},
				BufferBytes: 512})
			return err
		},
		"move": func(l scrubLog) error { return l.moveTo(func() {}) },
	} {
		l := newScrubLog(t, newFS(t), true, leaders(t, 0, 0, 3, 6), leaders(t, 0, 9))
		var once sync.Once
		found, err := l.Scrub(l.SegmentAt(0), ScrubOptions{Pace: func(int) error {
			once.Do(func() { must(t, change(l)) })
			return nil
		}})
		if !errors.Is(err, ErrSegmentChanged) || found.Damage != nil {
			t.Errorf("%s: %+v, %v", name, found, err)
		}
		for _, id := range l.SegmentIDs() {
			if found := l.scrub(id); found.Damage != nil || found.Reindexed != nil {
				t.Errorf("after the %s: %+v", name, found)
			}
		}
	}
}

func (l scrubLog) moveTo(afterCopy func()) error {
	dir := filepath.Join(filepath.Dir(testDir), "moved")
	must(l.t, l.fs.MkdirAll(dir))
	m := l.NewMove(dir)
	must(l.t, m.Copy(l.t.Context()))
	afterCopy()
	return m.Finish(l.t.Context(), neverSyncs(), func() (string, error) { return dir, nil })
}

func TestMoveKeepsAPatch(t *testing.T) {
	records := leaders(t, 0, 0, 3)
	l := newScrubLog(t, newFS(t), false, records, leaders(t, 0, 6))
	l.flip(l.SegmentAt(0), logExt, 100, 1)
	must(t, l.moveTo(func() {
		d := l.scrub(l.SegmentAt(0)).Damage[0]
		must(t, l.Patch(d, between(records, d)))
	}))
	if !bytes.Equal(l.file(l.SegmentAt(0), logExt), records) {
		t.Fatal("the move has kept the damaged bytes")
	}
}

func TestFollowerRejectsAnOffsetThatTheNextBatchOverlaps(t *testing.T) {
	l := newScrubLog(t, newFS(t), false, leaders(t, 0, 0))
	if _, err := l.follower.Append(leaders(t, 0, 3, 22, 9), CopyOptions{}); !errors.Is(err, ErrOverlap) || l.EndOffset() != 6 {
		t.Fatalf("the log ends at %d: %v", l.EndOffset(), err)
	}
}

func TestMissingFileIsDamage(t *testing.T) {
	l := newScrubLog(t, newFS(t), false, leaders(t, 0, 0, 3), leaders(t, 0, 6))
	id := l.SegmentAt(0)
	must(t, l.fs.Remove(id.segment.path(logExt)))
	found := l.scrub(id).Damage
	if len(found) != 1 || found[0].First != 0 || found[0].Next != 6 || found[0].End != id.Size() {
		t.Fatalf("found %+v", found)
	}
}

// The pages that the disk could not write leave the cache, and a check then reads zeros in their place.
func TestBytesThatAFailedSyncHasLostAreNoDamage(t *testing.T) {
	for name, syncsMeanwhile := range map[string]bool{"during the check": true, "not reported yet": false} {
		t.Run(name, func(t *testing.T) {
			p := newTestLog(t, nil)
			p.run(2, 100, time.Second)
			p.add(100)
			must(t, p.mem.LoseWrites(p.list.Load().active().path(logExt), true))
			p.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.EIO})
			pace := func(int) error {
				if syncsMeanwhile {
					_ = p.Flush()
				}
				return nil
			}
			found, err := p.Scrub(p.SegmentAt(0), ScrubOptions{Cached: true, Pace: pace})
			if len(found.Damage) > 0 || !errors.Is(err, ErrOffline) {
				t.Errorf("found %+v with the error %v, want only ErrOffline", found.Damage, err)
			}
		})
	}
}

func TestDamageIsFoundBesideUnsyncedRecords(t *testing.T) {
	for name, offset := range map[string]int64{"synced": 0, "unsynced": 2} {
		t.Run(name, func(t *testing.T) {
			p := newTestLog(t, nil)
			p.run(2, 100, time.Second)
			p.add(100)
			id := p.SegmentAt(0)
			scrubLog{Log: p.Log, t: t}.flip(id, logExt, int(offset+1)*len(p.written[0])-1, 1)
			found, err := p.Scrub(id, ScrubOptions{Cached: true})
			if err != nil || len(found.Damage) != 1 || found.Damage[0].First != offset {
				t.Errorf("found %+v with the error %v, want damage at offset %d", found.Damage, err, offset)
			}
		})
	}
}
