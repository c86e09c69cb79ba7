package log

import (
	"errors"
	"math"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// verifiedLog returns a log of batches with three records of valueBytes each, and the size of a batch.
func verifiedLog(t *testing.T, o Options, batches int64, valueBytes int) (*Log, int) {
	o.Config.SegmentBytes = 1 << 30
	l := mustOpen(t, o)
	t.Cleanup(l.Abandon)
	for i := range batches {
		mustAppend(t, l, batchOf(t, 3, valueBytes, 1000+i*10, batch.Options{}))
	}
	return l, int(l.list.Load().active().size.Load() / batches)
}

func expireTrust(l *Log) { l.opened = l.opened.Add(-time.Hour) }

func flipStoredBits(t *testing.T, l *Log, pos int, bits byte) {
	file, err := l.fs.Open(testDir + "/" + fileName(0, logExt))
	must(t, err)
	b, err := readAt(file, int64(pos), 1)
	must(t, err)
	_, err = file.WriteAt([]byte{b[0] ^ bits}, int64(pos))
	must(t, errors.Join(err, file.Close()))
}

func fetchedSize(l *Log, r FetchRequest) (int, error) {
	r.Limit = ToLogEnd
	out, err := l.Fetch(r)
	defer out.Release()
	return out.Size, err
}

func TestReadEndsBeforeAWrongChecksum(t *testing.T) {
	const batches = 5
	for _, valueBytes := range []int{50, chunkBytes / 2} {
		for n := range batches {
			l, size := verifiedLog(t, options(newFS(t)), batches, valueBytes)
			flipStoredBits(t, l, (n+1)*size-5, 1)
			keepAll := func(s Slice) (int, bool, error) { return s.Size, false, nil }
			for _, r := range []FetchRequest{
				{MaxBytes: 1, MinOne: true}, {MaxBytes: 2 * size}, {MaxBytes: 1 << 30},
				{MaxBytes: math.MaxInt, Trim: keepAll},
			} {
				expireTrust(l)
				var err error
				for got := 0; err == nil && r.Offset < l.EndOffset(); r.Offset += int64(got / size * 3) {
					got, err = fetchedSize(l, r)
				}
				if r.Offset != int64(3*n) || !errors.Is(err, batch.ErrCorrupt) {
					t.Errorf("batch %d of %d bytes is damaged, and %+v ends with %v", n, size, r, err)
				}
				r.Offset = int64(3*n + 3)
				if _, err := fetchedSize(l, r); err != nil {
					t.Errorf("batch %d of %d bytes is damaged, and %+v fails behind it: %v", n, size, r, err)
				}
			}
			if _, _, err := l.SearchTimestamp(int64(1000+n*10), ToLogEnd); !errors.Is(err, batch.ErrCorrupt) {
				t.Errorf("batch %d is damaged, and a search by time ends with %v", n, err)
			}
		}
	}
}

// After a clean stop, Open reads the last batches without their checksums.
func TestBatchesThatOpenHasPassedAreVerified(t *testing.T) {
	o, size := inheritedLog(t)
	path := testDir + "/" + fileName(3*inheritedPerSegment, logExt)
	data, err := vfs.ReadFile(o.FS, path, 1<<20)
	must(t, err)
	data[len(data)-size/2] ^= 1
	must(t, writeFile(o.FS, path, data))
	l := mustOpen(t, o)
	defer l.Abandon()
	_, err = fetchedSize(l, FetchRequest{Offset: l.EndOffset() - 1, MinOne: true})
	if !errors.Is(err, batch.ErrCorrupt) {
		t.Errorf("a read of the damaged last batch ends with %v", err)
	}
}

func TestReadOfHeadersVouchesForNoRecords(t *testing.T) {
	l, size := verifiedLog(t, options(newFS(t)), 5, 50)
	flipStoredBits(t, l, 2*size-5, 1)
	expireTrust(l)
	for _, r := range []FetchRequest{
		{MaxBytes: math.MaxInt}, {MaxBytes: batch.HeaderSize}, {MaxBytes: 1 << 20, Unverified: true},
	} {
		r.Offset = 3
		if got, err := fetchedSize(l, r); got == 0 || err != nil {
			t.Errorf("%+v returns %d bytes: %v", r, got, err)
		}
	}
	if got, err := fetchedSize(l, FetchRequest{MaxBytes: 1 << 20}); got != size || err != nil {
		t.Errorf("got %d bytes, want the %d before the damage: %v", got, size, err)
	}
}

func TestDamagedLastOffsetIsNoGap(t *testing.T) {
	l, size := verifiedLog(t, options(newFS(t)), 5, 50)
	const lastDeltaEnd = batch.AttributesPos + 2 + 4
	flipStoredBits(t, l, size+lastDeltaEnd-1, 2) // the batch of the offsets 3 to 5 now ends at 3
	expireTrust(l)
	if _, err := fetchedSize(l, FetchRequest{Offset: 5, MaxBytes: 1 << 20}); !errors.Is(err, batch.ErrCorrupt) {
		t.Errorf("a read inside the damaged batch ends with %v", err)
	}
}

func TestKnownDamageEndsTheTrust(t *testing.T) {
	for _, verified := range []bool{false, true} {
		l, size := verifiedLog(t, options(newFS(t)), 5, 50)
		read := FetchRequest{Offset: 3, MaxBytes: 1 << 20}
		if verified {
			expireTrust(l)
		}
		_, err := fetchedSize(l, read)
		must(t, err)
		flipStoredBits(t, l, 2*size-5, 1)
		id := l.SegmentAt(0)
		_, err = l.Scrub(id, ScrubOptions{Cached: true})
		must(t, err)
		for _, final := range []bool{false, true, false} {
			id.SetBeyondRepair(final)
			_, err = fetchedSize(l, read)
			if damage, ok := errors.AsType[*CorruptError](err); !ok || damage.BeyondRepair != final {
				t.Errorf("beyond repair: %v, and a read of the damage ends with %#v", final, err)
			}
		}
	}
}

func TestReadThatFindsDamageDoesNotDependOnTheVerdict(t *testing.T) {
	l, size := verifiedLog(t, options(newFS(t)), 5, 50)
	flipStoredBits(t, l, 2*size-5, 1)
	expireTrust(l)
	id := l.SegmentAt(0)
	l.OnDamage(func() { id.SetBeyondRepair(true) }) // a scrubber that is faster than the read
	for _, first := range []bool{true, false} {
		if _, err := fetchedSize(l, FetchRequest{Offset: 3, MaxBytes: 1 << 20}); err == nil || MayBeRepaired(err) != first {
			t.Errorf("first read: %v, and it ends with %#v", first, err)
		}
	}
}

// countedFS counts the bytes that are read from its files.
type countedFS struct {
	vfs.FS
	read *int
}

type countedFile struct {
	vfs.File
	read *int
}

func (c countedFS) Create(name string) (vfs.File, error) {
	f, err := c.FS.Create(name)
	return countedFile{f, c.read}, err
}

func (c countedFile) ReadAt(b []byte, pos int64) (int, error) {
	*c.read += len(b)
	return c.File.ReadAt(b, pos)
}

func TestReadersShareOneCheck(t *testing.T) {
	const batches, readers = 24, 3
	for _, valueBytes := range []int{16 << 10, chunkBytes / 2} {
		var read int
		l, size := verifiedLog(t, options(countedFS{newFS(t), &read}), batches, valueBytes)
		expireTrust(l)
		read = 0
		// Each reader begins at another place, and goes round the whole log.
		for step := range batches {
			for reader := range readers {
				n := (step + reader*batches/readers) % batches
				_, err := fetchedSize(l, FetchRequest{Offset: int64(3 * n), MaxBytes: size * 3 / 2})
				must(t, err)
			}
		}
		searches := batches * readers * 2 * blockBytes
		if stored := batches * size; read < stored || read > stored*5/4+searches {
			t.Errorf("%d readers of %d bytes have had %d bytes read", readers, stored, read)
		}
	}
}

func TestFreshRecordsAreNotRead(t *testing.T) {
	faults := faultfs.New(newFS(t))
	l, _ := verifiedLog(t, options(faults), 5, 50)
	_, err := fetchedSize(l, FetchRequest{Offset: 3}) // the search is remembered
	must(t, err)
	faults.Observe(func(op faultfs.Op) { t.Errorf("a read of fresh records uses the disk: %+v", op) })
	defer faults.Observe(nil)
	_, err = fetchedSize(l, FetchRequest{Offset: 3, MaxBytes: 1 << 20})
	must(t, err)
}
