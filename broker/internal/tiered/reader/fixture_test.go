package reader

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/layout/layouttest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/log/batch"
	"gregor/log/diskroom"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a Reader with the smallest cache, whose chunks have 32 KiB. It runs on virtual time.
type fixture struct {
	*Reader
	t        *testing.T
	store    *memstore.Store
	disk     *faultfs.FS
	room     atomic.Int64
	settings config.Server
	random   *rand.Rand
	stored   map[*replica.Partition]*partition
}

// partition is what was uploaded. Each batch has two offsets.
type partition struct {
	*replica.Partition
	expired  bool // retention has deleted its segments, which are still listed
	segments []segment
	batches  [][]byte
}

func (p *partition) end() int64 { return 2 * int64(len(p.batches)) }

// sizedDisk is a file system that reports a size.
type sizedDisk struct{ vfs.FS }

func (sizedDisk) Usage(string) (vfs.Usage, error) { return vfs.Usage{Total: 500e6}, nil }

func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			t: t, store: memstore.New(), disk: faultfs.New(crashfs.New()), random: rand.New(rand.NewPCG(1, 2)),
			stored: map[*replica.Partition]*partition{},
		}
		f.configure(nil)
		f.room.Store(400e6)
		f.must(f.disk.MkdirAll("/data"))
		f.restart()
		defer f.close()
		test(f)
	})
}

func (f *fixture) restart() {
	if f.Reader != nil {
		f.close()
	}
	f.Reader = New(Config{
		Store: f.store, Segments: catalog(f.stored), FS: sizedDisk{f.disk}, Dir: "/data", Logger: slog.New(slog.DiscardHandler),
		Account: diskroom.Unlimited{},
		Room:    func(vfs.Usage) int64 { return f.room.Load() }, Settings: func() *config.Server { return &f.settings },
	})
}

func (f *fixture) close() {
	f.Close()
	if c := f.cache; c.bytes != 0 || c.files != 0 || c.pinnedFiles != 0 || f.space.onDisk.Load() != 0 {
		f.t.Errorf("after Close the cache counts %d bytes in %d files, %d of them pinned", c.bytes, c.files, c.pinnedFiles)
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

type catalog map[*replica.Partition]*partition

func (c catalog) Find(p *replica.Partition, offset int64) (replica.RemoteSegment, bool, error) {
	for _, s := range c[p].segments {
		if s.Start <= offset && offset < s.End {
			return s.RemoteSegment, true, nil
		}
	}
	return replica.RemoteSegment{}, false, nil
}

func (c catalog) CopiedEnd(p *replica.Partition) (int64, error) { return c[p].end(), nil }

func (c catalog) MayBeDeleted(p *replica.Partition, _ replica.RemoteSegment) bool {
	return c[p].expired
}

// upload adds a partition with equal segments. edit may be nil.
func (f *fixture) upload(segments int, valueSizes []int, edit func(*layout.Indexes)) *partition {
	p := &partition{Partition: &replica.Partition{Topic: &replica.Topic{Name: "t"}, Index: int32(len(f.stored))}}
	f.stored[p.Partition] = p
	for range segments {
		s := replica.RemoteSegment{Start: p.end()}
		binary.BigEndian.PutUint64(s.ID[:], f.random.Uint64())
		var data []byte
		var indexes layout.Indexes
		for _, size := range valueSizes {
			var b batch.Builder
			b.Reset(batch.Options{BaseOffset: p.end()})
			b.Append(1, s.ID[:], make([]byte, size))
			b.Append(1, nil, nil)
			stored, err := b.Finish(nil)
			f.must(err)
			indexes.Offset = binary.BigEndian.AppendUint64(indexes.Offset, uint64(p.end()+1-s.Start)<<32|uint64(len(data)))
			data, p.batches = append(data, stored...), append(p.batches, stored)
		}
		if s.End, s.Size = p.end(), int64(len(data)); edit != nil {
			edit(&indexes)
		}
		p.segments = append(p.segments, named(p.Partition, s))
		described := layout.Segment{Name: named(p.Partition, s).name, EndOffset: s.End - 1}
		f.must(layouttest.Upload(f.t.Context(), f.store, described, data, indexes))
	}
	return p
}

// change replaces an object by an edited copy, and empties the cache.
func (f *fixture) change(key string, edit func([]byte) []byte) {
	data, err := objectstore.ReadAll(f.t.Context(), f.store, key, math.MaxInt32)
	f.must(err)
	f.must(objectstore.PutBytes(f.t.Context(), f.store, key, edit(data)))
	f.restart()
}

func (f *fixture) delayGets(d time.Duration) {
	f.store.SetFaults(func(memstore.Op, string) memstore.Fault {
		time.Sleep(d)
		return memstore.None
	})
}

// try reads the batch at an offset without waiting. Anything but that batch or an error fails the test.
func (f *fixture) try(p *partition, offset int64) error {
	slice, _, err := f.Read(p.Partition,
		replica.RemoteRead{Offset: offset, Limit: p.end(), MinOne: true, Sequential: true, LocalStart: p.end()})
	if err != nil {
		return err
	}
	got, err := slice.Detach()
	if err == nil && !bytes.Equal(got, p.batches[offset/2]) {
		f.t.Errorf("a read at offset %d has returned %d other bytes from offset %d", offset, len(got), slice.Offset)
		return io.EOF
	}
	return err
}

func (f *fixture) read(p *partition, offset int64) error {
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Hour)
	defer cancel()
	return replica.AwaitLoaded(ctx, func() error { return f.try(p, offset) })
}

func (f *fixture) readAll(p *partition) (err error) {
	for offset := int64(0); offset < p.end() && err == nil; offset += 2 {
		err = f.read(p, offset)
	}
	return err
}

func (f *fixture) configure(values map[string]string) {
	smallCache := config.Layer{Values: map[string]string{config.RemoteCacheBytes.Name(): "1048576"}}
	settings, _, err := config.NewServer(config.Layer{Values: values}, smallCache)
	f.must(err)
	f.settings = *settings
}
