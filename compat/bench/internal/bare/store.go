package bare

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"gregor/log/batch"
)

// store is the files of a Bulk, and the goroutine that syncs them.
type store struct {
	files   []*file
	syncs   bool // otherwise a batch counts as durable once it is written
	grown   chan struct{}
	syncing sync.WaitGroup

	mu     sync.Mutex
	synced sync.Cond
	err    error // of a sync
}

type file struct {
	*os.File
	store     *store
	partition int32

	writing sync.Mutex // held over the writes of a batch; before store.mu

	// Changing size and offset takes both locks. The others are guarded by store.mu.
	size, offset             int64
	durable                  int64
	batchBytes, batchRecords int64
}

// place is a position in a file.
type place struct {
	file *file
	pos  int64
}

func newStore(dir string, partitions int, syncs bool) (*store, error) {
	s := &store{syncs: syncs, grown: make(chan struct{}, 1)}
	s.synced.L = &s.mu
	for i := range partitions {
		created, err := os.CreateTemp(dir, "bare-")
		if err != nil {
			return nil, errors.Join(err, s.close())
		}
		s.files = append(s.files, &file{File: created, store: s, partition: int32(i), batchRecords: 1})
	}
	s.syncing.Go(s.keepSyncing)
	return s, nil
}

func (s *store) close() error {
	close(s.grown)
	s.syncing.Wait()
	err := s.err
	for _, f := range s.files {
		err = errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	return err
}

// write puts a part of a batch, which begins at that byte of it, behind the file's last batch.
func (f *file) write(part []byte, at int) error {
	if at == 0 {
		batch.Stamp(part, f.offset, 0)
	}
	_, err := f.WriteAt(part, f.size+int64(at))
	return err
}

func (f *file) startWriteback() {
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // the sync reports a failed write
}

// publish counts the batch that was written, asks for its sync, and returns its end.
func (f *file) publish(size int, records int32) int64 {
	f.store.mu.Lock()
	f.batchBytes, f.batchRecords = int64(size), int64(records)
	f.size += f.batchBytes
	f.offset += f.batchRecords
	if !f.store.syncs {
		f.durable = f.size
		f.store.mu.Unlock()
		f.store.synced.Broadcast()
		return f.size
	}
	f.store.mu.Unlock()
	select {
	case f.store.grown <- struct{}{}:
	default:
	}
	return f.size
}

// keepSyncing syncs in rounds, whose files can share a flush of the disk's cache. A loop for each file is slower.
func (s *store) keepSyncing() {
	for range s.grown {
		var dirty []*file
		s.mu.Lock()
		for _, f := range s.files {
			if f.size > f.durable {
				dirty = append(dirty, f)
			}
		}
		s.mu.Unlock()
		for _, f := range dirty {
			f.startWriteback()
		}
		var round sync.WaitGroup
		for _, f := range dirty {
			round.Go(f.sync)
		}
		round.Wait()
	}
}

func (f *file) sync() {
	s := f.store
	s.mu.Lock()
	size := f.size
	s.mu.Unlock()
	err := os.NewSyscallError("fdatasync", unix.Fdatasync(int(f.Fd())))
	s.mu.Lock()
	f.durable, s.err = size, errors.Join(s.err, err)
	s.mu.Unlock()
	s.synced.Broadcast()
}

func (s *store) awaitDurable(ends []place) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for slices.ContainsFunc(ends, func(end place) bool { return end.file.durable < end.pos }) {
		s.synced.Wait()
	}
	return s.err
}

// awaitRecords returns the largest durable range that begins at a wanted offset. It is empty after idleMillis.
func (s *store) awaitRecords(wanted []kmsg.FetchRequestTopicPartition) (from place, size int64) {
	expired := false
	timer := time.AfterFunc(idleMillis*time.Millisecond, func() {
		s.mu.Lock()
		expired = true
		s.mu.Unlock()
		s.synced.Broadcast()
	})
	defer timer.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		for _, w := range wanted {
			f := s.files[w.Partition]
			pos := w.FetchOffset / f.batchRecords * f.batchBytes
			if f.durable-pos >= size {
				from, size = place{f, pos}, f.durable-pos
			}
		}
		if size > 0 || expired {
			return from, size
		}
		s.synced.Wait()
	}
}

// send copies size bytes by sendfile. It moves the file's position, so there can be only one consumer.
func (p place) send(to net.Conn, size int64) error {
	if _, err := p.file.Seek(p.pos, io.SeekStart); err != nil {
		return err
	}
	_, err := io.CopyN(to, p.file.File, size)
	return err
}
