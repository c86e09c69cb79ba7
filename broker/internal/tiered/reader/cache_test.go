package reader

import (
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/internal/config"
	"gregor/log/vfs/faultfs"
)

// batches returns the sizes for a segment of that many chunks.
func batches(chunks int) []int { return slices.Repeat([]int{8 << 10}, 4*chunks) }

func TestReadAheadHidesLatencyAcrossSegments(t *testing.T) {
	run(t, func(f *fixture) {
		const segments, chunks, delay = 20, 16, 30 * time.Millisecond
		p := f.upload(segments, batches(chunks), nil)
		var requests atomic.Int64
		f.store.SetFaults(func(memstore.Op, string) memstore.Fault {
			time.Sleep(delay * time.Duration(1+requests.Add(1)%3) / 2) // the responses come out of order
			return memstore.None
		})
		began := time.Now()
		f.must(f.readAll(p))
		bare := segments * chunks * delay / time.Duration(f.threads())
		if took := time.Since(began); took > bare*4/3 {
			t.Errorf("reading took %v, and bare requests would take %v", took, bare)
		}
		if got, want := f.Stats().LoadedBytes, segments*p.segments[0].Size; got != want {
			t.Errorf("%d bytes were loaded to read %d", got, want)
		}
	})
}

func TestScanLeavesTheChunksOfOthers(t *testing.T) {
	run(t, func(f *fixture) {
		shared, slow, long := f.upload(1, batches(8), nil), f.upload(1, batches(2), nil), f.upload(10, batches(20), nil)
		f.must(f.readAll(shared))
		f.must(f.readAll(shared))
		f.must(f.read(slow, 0))
		if f.must(f.readAll(long)); f.Stats().CachedBytes > minCacheBytes/2 {
			t.Errorf("the scan has filled the cache to %d bytes", f.Stats().CachedBytes)
		}
		for _, p := range []*partition{shared, slow} {
			for offset := range p.end() {
				f.must(f.try(p, offset))
			}
		}
	})
}

func TestMoreReadersThanChunks(t *testing.T) {
	for _, files := range []int{4, maxFiles} {
		run(t, func(f *fixture) {
			f.cache.maxFiles = files
			var total int64
			for range 200 {
				total += f.upload(1, batches(3), nil).segments[0].Size
			}
			f.delayGets(time.Millisecond)
			var readers sync.WaitGroup
			for _, p := range f.stored {
				readers.Go(func() {
					for offset := int64(0); offset < p.end(); offset += 2 {
						if err := f.read(p, offset); err != nil || f.Stats().CachedBytes > minCacheBytes {
							t.Errorf("with %d bytes in the cache: %v", f.Stats().CachedBytes, err)
						}
						time.Sleep(5 * time.Millisecond)
					}
				})
			}
			if readers.Wait(); f.Stats().LoadedBytes > total*11/10 {
				t.Errorf("%d bytes were loaded to read %d", f.Stats().LoadedBytes, total)
			}
		})
	}
}

func TestBatchesLargerThanTheCache(t *testing.T) {
	run(t, func(f *fixture) {
		f.must(f.readAll(f.upload(2, []int{2 << 20, 10, 100 << 10, 600 << 10, 2 << 20}, nil)))
		if time.Sleep(time.Second); f.Stats().CachedBytes > minCacheBytes {
			t.Errorf("the cache has kept %d bytes", f.Stats().CachedBytes)
		}
		if time.Sleep(2 * idleTime); f.Stats().CachedBytes > 0 {
			t.Errorf("an idle cache has %d bytes", f.Stats().CachedBytes)
		}
	})
}

func TestCacheLeavesADiskAtItsWatermark(t *testing.T) {
	run(t, func(f *fixture) {
		leftover, err := f.disk.Create("/data/" + fileName)
		f.must(err)
		f.must(leftover.Close())
		p := f.upload(2, batches(20), nil)
		f.must(f.readAll(p))
		synctest.Wait()
		if names, _ := f.disk.List("/data"); len(names) > 0 || f.space.onDisk.Load() == 0 {
			t.Errorf("the directory has %v, and the cache %d bytes on the disk", names, f.space.onDisk.Load())
		}
		f.room.Store(0)
		time.Sleep(time.Second)
		if f.must(f.readAll(p)); f.space.onDisk.Load() != 0 {
			t.Errorf("%d bytes are still on the disk", f.space.onDisk.Load())
		}
	})
}

func TestReadsGoOnWhenTheDiskFails(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.Create, faultfs.Write, faultfs.Read} {
		run(t, func(f *fixture) {
			f.disk.Add(faultfs.Rule{Kind: kind, Err: syscall.ENOSPC})
			f.must(f.readAll(f.upload(2, batches(20), nil)))
		})
	}
}

func TestFetchRateLimit(t *testing.T) {
	run(t, func(f *fixture) {
		f.configure(map[string]string{config.RemoteFetchBytesPerSecond.Name(): "131072"})
		began := time.Now()
		f.must(f.readAll(f.upload(4, batches(30), nil)))
		if took := time.Since(began); took < 25*time.Second || took > 35*time.Second {
			t.Errorf("30 seconds' worth of records took %v", took)
		}
	})
}
