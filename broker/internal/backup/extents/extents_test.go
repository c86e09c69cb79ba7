package extents

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// newCopy returns a whole log with a batch for each size, and its bytes.
func newCopy(t *testing.T, sizes ...int) (*Copy, []byte) {
	l, err := log.Open(log.Options{FS: vfs.OS(), Dir: t.TempDir(), Config: log.Config{SegmentBytes: 8 << 20, FlushMessages: 1000}})
	must(t, err)
	t.Cleanup(l.Abandon)
	var all []byte
	for i, size := range sizes {
		var w batch.Builder
		w.Reset(batch.Options{BaseOffset: int64(i)})
		w.Append(1, nil, bytes.Repeat([]byte{byte(i)}, size))
		all, err = w.Finish(all)
		must(t, err)
	}
	_, err = l.Follow(0).Append(all, log.CopyOptions{})
	must(t, err, l.Lead(0, log.NoLimit))
	return &Copy{Log: l, Span: Span{0, l.EndOffset()}}, all
}

func download(t *testing.T, store objectstore.Store, lists ...List) ([][]byte, error) {
	got, targets := make([][]byte, len(lists)), make([]Target, len(lists))
	for i, list := range lists {
		targets[i] = Target{list, func(batches []byte) error {
			got[i] = append(got[i], batches...)
			return batch.Verify(batches)
		}}
	}
	return got, Download(t.Context(), store, targets, nil)
}

func TestSmallLogsShareTheirRequests(t *testing.T) {
	store, lists := memstore.New(), make([]List, 50)
	var copies []*Copy
	var want [][]byte
	for i := range lists {
		c, stored := newCopy(t, i, 100, 1000)
		copies, want = append(copies, c), append(want, stored)
	}
	for offset := range int64(3) {
		for _, c := range copies {
			c.Span, c.Stored = Span{offset, offset + 1}, nil
		}
		Uploader{Store: store, Workers: 2, Template: Pack{Number: offset}}.Upload(t.Context(), copies)
		for i, c := range copies {
			lists[i] = lists[i].With(c.Stored)
		}
	}
	got, err := download(t, store, lists...)
	if puts, gets := store.Calls(memstore.Put), store.Calls(memstore.Get); puts != 3 || gets != 3 || !reflect.DeepEqual(got, want) {
		t.Errorf("%d writes and %d reads: %v", puts, gets, err)
	}
}

func TestLargeLogIsStoredInSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("copies 68 MB three times")
	}
	store := memstore.New()
	c, want := newCopy(t, append(slices.Repeat([]int{1_000_003}, 57), 11<<20)...)
	var list List
	steps := 0
	for ; c.From < c.To; steps++ {
		Uploader{Store: store, Workers: 2, Budget: 1}.Upload(t.Context(), []*Copy{c})
		must(t, c.Err)
		list = list.With(c.Stored)
		c.From, c.Stored = list.Span().To, nil
	}
	got, err := download(t, store, list)
	if steps != 2 || err != nil || !bytes.Equal(got[0], want) {
		t.Errorf("%d steps, %d of %d bytes: %v", steps, len(got[0]), len(want), err)
	}
	list[0].Checksum++
	if _, err := download(t, store, list); !errors.Is(err, objectstore.ErrDamaged) {
		t.Errorf("with another checksum: %v", err)
	}
}

// A large extent is read in chunks, which can end anywhere in a batch.
func TestBatchesArriveWholeWhereverAChunkEnds(t *testing.T) {
	_, want := newCopy(t, 0, 30, 1)
	for size := 1; size <= len(want); size++ {
		var got []byte
		s := &stream{Target: Target{Write: func(batches []byte) error {
			got = append(got, batches...)
			return batch.Verify(batches)
		}}}
		extent := &Extent{Size: int32(len(want)), Checksum: checksum(0, want)}
		for pos := 0; pos < len(want); pos += size {
			c := chunk{stream: s, extent: extent, pos: pos, end: min(pos+size, len(want))}
			if err := c.deliver(want[c.pos:c.end]); err != nil {
				t.Fatalf("the chunk from byte %d to %d: %v", c.pos, c.end, err)
			}
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("chunks of %d bytes give %x, want %x", size, got, want)
		}
	}
}

func TestDamagedLogDoesNotStopTheOthers(t *testing.T) {
	store := memstore.New()
	damaged, stored := newCopy(t, 100, 100)
	sound, want := newCopy(t, 100)
	stored[len(stored)-5]++
	must(t, os.WriteFile(filepath.Join(damaged.Log.Dir(), "00000000000000000000.log"), stored, 0o600))
	Uploader{Store: store, Workers: 1}.Upload(t.Context(), []*Copy{damaged, sound})
	got, err := download(t, store, sound.Stored)
	if damaged.Stored != nil || !errors.Is(damaged.Err, batch.ErrCorrupt) || !bytes.Equal(got[0], want) {
		t.Errorf("the damaged log: %v; the other: %v, %v", damaged.Err, sound.Err, err)
	}
}

// A week of rounds, for logs of several rates.
func TestMergesKeepListsShortAndUploadsFew(t *testing.T) {
	for size, mostUploads := range map[int32]int64{100: 8, 10_000: 4, 300_000: 2, mergedBytes: 1} {
		var list List
		var uploaded int64
		rounds := min(120_000, 2<<30/int64(size))
		for i := range rounds {
			list = list.With(List{{Span: Span{i, i + 1}, Size: size}})
			if merge := list.NextMerge(); merge != nil {
				uploaded += merge.Bytes()
				list = list.With(List{{Span: merge.Span(), Size: int32(merge.Bytes())}})
			}
		}
		total := list.Bytes()
		if !list.Covers(Span{0, rounds}) || len(list) > int(total/mergedBytes)+maxSmall || total+uploaded > mostUploads*total {
			t.Errorf("%d bytes a round: %d extents, and %d bytes uploaded again for %d", size, len(list), uploaded, total)
		}
	}
}

func TestOnlyASlowUploadGetsMoreWorkers(t *testing.T) {
	for putTime, want := range map[time.Duration]time.Duration{
		100 * time.Millisecond: 300 * time.Millisecond,
		time.Minute:            time.Minute + 2*workerDelay,
	} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New()
			store.SetFaults(func(memstore.Op, string) memstore.Fault {
				time.Sleep(putTime)
				return memstore.None
			})
			c, _ := newCopy(t, sharedBytes/2)
			began := time.Now()
			Uploader{Store: store, Workers: 4}.Upload(t.Context(), []*Copy{c, new(*c), new(*c)})
			if took := time.Since(began); took != want {
				t.Errorf("three writes of %v have taken %v, want %v", putTime, took, want)
			}
		})
	}
}

func TestUploadKeepsItsRate(t *testing.T) {
	c, _ := newCopy(t, 3<<20)
	synctest.Test(t, func(t *testing.T) {
		copies, began := []*Copy{new(*c), new(*c), new(*c), new(*c)}, time.Now()
		Uploader{Store: memstore.New(), Workers: 2, Rate: func(size int64) int64 { return size / 40 }}.Upload(t.Context(), copies)
		if took := time.Since(began); took < 19*time.Second || took > 40*time.Second || copies[3].Stored == nil {
			t.Errorf("four packs of 10 seconds took %v: %v", took, copies[3].Err)
		}
	})
}
