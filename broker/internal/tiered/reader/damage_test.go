package reader

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/internal/testkit/shorttest"
	"gregor/log"
	"gregor/log/batch"
)

func TestNoFlippedBitReachesAReader(t *testing.T) {
	run(t, func(f *fixture) {
		p := f.upload(1, slices.Repeat([]int{12 << 10}, 9), nil)
		key, size := p.segments[0].name.Log(), len(p.batches[0])
		for _, victim := range []int{0, 2, 3, 4, 8} { // the first, the last and a middle batch of chunks
			for bit := 0; bit < 8*(batch.HeaderSize+1); bit += shorttest.Stride() {
				at := bit / 8
				if at >= batch.LeaderEpochPos && at < batch.MagicPos || at > batch.MagicPos && bit%29 != 0 {
					continue // as on a disk, nothing protects the leader epoch
				}
				flip := func(b []byte) []byte {
					b[victim*size+at] ^= 1 << (bit % 8)
					return b
				}
				f.change(key, flip)
				for _, offset := range f.random.Perm(int(p.end())) {
					err := f.read(p, int64(offset))
					if err != nil && (offset/2 < victim || !errors.Is(err, kerr.KafkaStorageError)) {
						f.t.Fatalf("with bit %d of batch %d flipped, offset %d: %v", bit, victim, offset, err)
					}
				}
				if victim < 6 {
					f.must(f.read(p, p.end()-1)) // later chunks stay readable
				}
				f.change(key, flip)
			}
		}
	})
}

func TestDamagedCacheIsLoadedAgain(t *testing.T) {
	run(t, func(f *fixture) {
		p := f.upload(1, []int{1000, 1000}, nil)
		f.must(f.read(p, 0))
		keepInUse := func(d time.Duration) {
			time.Sleep(d)
			f.must(f.read(p, 0))
		}
		keepInUse(trustTime / 2)
		f.mu.Lock()
		for _, c := range f.cache.chunks {
			_, err := c.WriteAt([]byte("rot!"), batch.HeaderSize+100)
			f.must(err)
		}
		f.mu.Unlock()
		keepInUse(trustTime / 2)
	})
}

func TestBrokenObjectsAreNamed(t *testing.T) {
	for i := range 3 {
		for _, breakage := range []string{"missing", "short", "changed"} {
			run(t, func(f *fixture) {
				p := f.upload(2, slices.Repeat([]int{8 << 10}, 10), nil)
				name := p.segments[1].name
				var good []byte
				f.change(name.Keys()[i], func(b []byte) []byte {
					if good = slices.Clone(b); breakage == "short" {
						return b[:len(b)/2]
					}
					b[0] ^= 1
					return b
				})
				if breakage == "missing" {
					f.must(f.store.Delete(f.t.Context(), name.Keys()[i]))
				}
				err := f.readAll(p)
				if !errors.Is(err, kerr.KafkaStorageError) || !strings.Contains(err.Error(), name.String()) {
					f.t.Fatalf("%s is %s: %v", name.Keys()[i], breakage, err)
				}
				f.must(f.store.Put(f.t.Context(), name.Keys()[i], bytes.NewReader(good), int64(len(good))))
				time.Sleep(2 * damageBackoff)
				synctest.Wait()
				f.must(f.readAll(p))
			})
		}
	}
}

func TestSegmentThatRetentionHasJustDeletedIsNoDamage(t *testing.T) {
	for _, expired := range []bool{false, true} {
		run(t, func(f *fixture) {
			p := f.upload(1, []int{100}, nil)
			p.expired = expired
			f.must(f.store.Delete(f.t.Context(), p.segments[0].name.Log()))
			if err := f.read(p, 0); err == nil {
				f.t.Fatal("a deleted segment was read")
			}
			if damage := f.Stats().Damage; (damage == nil) != expired {
				f.t.Errorf("with expired=%t, the damage is %v", expired, damage)
			}
		})
	}
}

func TestOffsetIndexIsOnlyAHint(t *testing.T) {
	run(t, func(f *fixture) {
		for round := range 40 {
			sizes := make([]int, 40)
			for i := range sizes {
				sizes[i] = f.random.IntN(1 << f.random.IntN(18))
			}
			p := f.upload(1, sizes, func(x *layout.Indexes) {
				for range round {
					x.Offset[f.random.IntN(len(x.Offset))] ^= 1 << f.random.IntN(8)
				}
				if round%4 == 1 {
					x.Offset = x.Offset[:round]
				}
			})
			for i, offset := range f.random.Perm(int(p.end())) {
				if f.must(f.read(p, int64(offset))); i%16 == 0 {
					f.indexes.Clear() // the chunks outlive the borders that were learned from them
				}
			}
		}
	})
}

func TestFailingStoreOnlyDelays(t *testing.T) {
	run(t, func(f *fixture) {
		p := f.upload(8, slices.Repeat([]int{8 << 10}, 30), nil)
		f.store.SetFaults(memstore.Random(1, 0.5))
		if f.must(f.readAll(p)); f.Stats().FailedLoads == 0 {
			t.Error("no load has failed")
		}
	})
}

func TestLongTransactionIndex(t *testing.T) {
	run(t, func(f *fixture) {
		const count = 3 * pageEntries
		// Producer 1 aborts every batch, and producer 2 has a transaction open all the while.
		var all []log.AbortedTxn
		for i := int64(1); i < count; i++ {
			all = append(all, log.AbortedTxn{ProducerID: 1, FirstOffset: 2*i - 1, LastOffset: 2 * i})
		}
		all = append(all, log.AbortedTxn{ProducerID: 2, LastOffset: 2*count - 1, LastStableOffset: 2 * count})
		p := f.upload(1, make([]int, count), func(x *layout.Indexes) {
			for _, aborted := range all {
				x.Transaction, _ = binary.Append(append(x.Transaction, 0, 0), binary.BigEndian, aborted)
			}
		})
		for range 50 {
			from := f.random.Int64N(p.end())
			to := min(from+1+f.random.Int64N(3000), p.end())
			want := slices.DeleteFunc(slices.Clone(all), func(a log.AbortedTxn) bool {
				return a.LastOffset < from || a.FirstOffset >= to
			})
			f.must(replica.AwaitLoaded(f.t.Context(), func() error {
				got, complete, err := f.AbortedIn(p.Partition, from, to, p.end())
				if err == nil && !(complete && slices.Equal(got, want)) {
					t.Errorf("[%d, %d) has %d aborted transactions, want %d", from, to, len(got), len(want))
				}
				return err
			}))
		}
	})
}

// FuzzChecker checks that whatever is accepted is a run of valid batches with rising offsets.
func FuzzChecker(f *testing.F) {
	var b batch.Builder
	b.Append(1, []byte("key"), []byte("value"))
	seed, _ := b.Finish(nil)
	f.Add(slices.Concat(seed, seed), uint8(7))
	f.Fuzz(func(t *testing.T, data []byte, step uint8) {
		size, unread := int64(len(data)), bytes.NewBuffer(data)
		c := checker{from: border{exact: true}, size: size, rest: size, lastOffset: 1 << 40, maxBatch: size}
		c.more = func() ([]byte, error) { return unread.Next(int(step) + 1), nil }
		if err := c.run(); (err == nil) != (c.length == size) {
			t.Fatalf("%d of %d bytes were accepted: %v", c.length, size, err)
		}
		for rest, next := data[:c.length], int64(0); len(rest) > 0; {
			e, err := batch.ReadEntry(rest)
			if err = errors.Join(err, batch.Verify(rest)); err != nil || e.BaseOffset < next {
				t.Fatalf("the batch at offset %d was accepted after offset %d: %v", e.BaseOffset, next-1, err)
			}
			rest, next = rest[e.Size:], e.LastOffset+1
		}
	})
}

// After an unclean election, only the first part of a segment may belong to the log.
func TestRestOfAClippedSegmentIsNotServed(t *testing.T) {
	run(t, func(f *fixture) {
		p := f.upload(1, []int{10, 10, 10}, nil)
		f.must(f.readAll(p))
		p.segments[0].End = 4
		slice, next, err := f.Read(p.Partition, replica.RemoteRead{Limit: p.end(), MaxBytes: 1 << 20})
		defer slice.Release()
		if f.must(err); next != 4 || slice.Size != 2*slice.FirstBatch {
			t.Errorf("got %d batches, and is to continue at offset %d", slice.Size/slice.FirstBatch, next)
		}
	})
}
