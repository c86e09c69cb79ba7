package boltfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"go.etcd.io/bbolt"
)

const (
	// mapBytes is the size of the mapping. If a file outgrew it, bbolt would map the file on the disk instead.
	mapBytes = 1 << 30
	// maxStalePages is how many free pages the copy may keep. Most are used again by the next transactions.
	maxStalePages = 256
)

// File is an open database whose mapping never waits for a disk. Every transaction must run inside Read or Write.
type File struct {
	db     io.Closer
	memory *os.File // the copy; nil where bbolt maps the file itself
	disk   *os.File // bbolt's own handle

	readers sync.RWMutex // held exclusively while free pages are dropped, which an older transaction may still read

	write  sync.Mutex
	copied layout // of the transaction that the copy shows; guarded by write
	held   []bool // by page id: the page takes memory; guarded by write
	failed error  // guarded by write
}

// Open calls open, which must pass its options to bbolt.Open and may commit one transaction. Like bbolt, it creates a
// file that is missing, and returns bbolt's ErrTimeout at once if another process has the file.
func Open(name string, options bbolt.Options, open func(*bbolt.Options) (io.Closer, error)) (*File, error) {
	options.Timeout = time.Nanosecond // try once: whoever has the file open keeps it
	options.NoStatistics = true
	// Writes lengthen the file. Beside so large a mapping, bbolt would add 16 MiB even to a new one.
	options.NoGrowSync = true
	memory, err := createInMemory(name)
	if err != nil {
		db, err := open(&options)
		return &File{db: db}, err
	}
	f := &File{memory: memory}
	opened := false
	defer func() { // also for a panic of bbolt
		if !opened {
			_ = f.Close() // the first error says more
		}
	}()
	if err := f.open(name, &options, open); err != nil {
		return nil, err
	}
	opened = true
	return f, nil
}

// OpenDB is Open for a caller that uses bbolt directly.
func OpenDB(name string, options bbolt.Options) (f *File, db *bbolt.DB, err error) {
	f, err = Open(name, options, func(options *bbolt.Options) (_ io.Closer, err error) {
		db, err = bbolt.Open(name, 0o600, options)
		return db, err
	})
	return f, db, err
}

// open lets bbolt map the copy, and then puts the file on the disk behind bbolt's descriptor.
func (f *File) open(name string, options *bbolt.Options, open func(*bbolt.Options) (io.Closer, error)) error {
	disk, err := openLocked(name, options.ReadOnly)
	if err != nil {
		return err
	}
	defer disk.Close() // bbolt's descriptor keeps the lock
	info, err := disk.Stat()
	if err != nil {
		return err
	}
	if info.Size() > 0 || options.ReadOnly {
		if err := f.advance(f.memory, disk, noSync); err != nil {
			return err
		}
	}
	options.InitialMmapSize = mapBytes
	options.OpenFile = func(string, int, os.FileMode) (_ *os.File, err error) {
		f.disk, err = duplicate(f.memory)
		return f.disk, err
	}
	db, err := open(options)
	if err != nil {
		return err
	}
	f.db = db
	// What was written during the opening has reached only the copy.
	if err := f.advance(disk, f.memory, disk.Sync); err != nil {
		return err
	}
	return redirect(f.disk, disk)
}

// Read runs transactions that only read. It must not be nested.
func (f *File) Read(transactions func() error) error {
	f.readers.RLock()
	defer f.readers.RUnlock()
	return transactions()
}

// Write runs a function that commits at most one transaction, and none if it fails. Readers see the change once it is
// durable. After a failed sync the file may be ahead of the copy, so the caller must not write again.
func (f *File) Write(transaction func() error) error {
	f.write.Lock()
	defer f.write.Unlock()
	if f.failed != nil {
		return f.failed
	}
	if err := transaction(); err != nil || f.memory == nil {
		return err
	}
	if err := f.advance(f.memory, f.disk, noSync); err != nil {
		// bbolt would build the next transaction on an outdated tree. The cause is not wrapped, so that nobody retries.
		f.failed = fmt.Errorf("reading back a change of %s: %v", f.disk.Name(), err)
		return f.failed
	}
	f.dropFreePages()
	return nil
}

// Close closes the database and frees the copy.
func (f *File) Close() (err error) {
	f.write.Lock()
	defer f.write.Unlock()
	if f.db != nil {
		err = f.db.Close()
	}
	if f.memory != nil {
		err = errors.Join(err, f.memory.Close())
		f.memory = nil
	}
	return err
}

func noSync() error { return nil }

// advance copies the transaction that from has beyond f.copied, in bbolt's order: its pages, and then its meta page.
// bbolt never changes a page that is in use, so those pages are the ones that were free before.
func (f *File) advance(to, from *os.File, sync func() error) error {
	next, err := readLayout(from)
	first := f.copied.Pages == 0
	switch {
	case err != nil:
		return err
	case first:
	case next.Transaction == f.copied.Transaction:
		return nil
	case next.Transaction != f.copied.Transaction+1:
		return fmt.Errorf("transaction %d follows %d", next.Transaction, f.copied.Transaction)
	}
	if err := extend(to, next.offset(int(next.Pages))); err != nil {
		return err
	}
	f.held = append(f.held, make([]bool, max(0, len(next.used)-len(f.held)))...)
	copyPages := func(begin, end int) error {
		for id := begin; id < end; id++ {
			f.held[id] = true
		}
		return copyRange(to, from, next.offset(begin), next.offset(end))
	}
	isNew := func(id int) bool { return next.uses(id) && !f.copied.uses(id) }
	if err := eachRun(len(next.used), isNew, copyPages); err != nil {
		return err
	}
	if err := sync(); err != nil {
		return err
	}
	for id := range metaPages {
		if first || uint64(id) == next.Transaction%metaPages {
			if err := copyPages(id, id+1); err != nil {
				return err
			}
		}
	}
	f.copied = next
	return sync()
}

// dropFreePages gives memory back after a deletion. If somebody reads, a later transaction does it.
func (f *File) dropFreePages() {
	isStale := func(id int) bool { return f.held[id] && !f.copied.uses(id) }
	stale := 0
	for id := metaPages; id < len(f.held); id++ {
		if isStale(id) {
			stale++
		}
	}
	if stale <= maxStalePages || !f.readers.TryLock() {
		return
	}
	defer f.readers.Unlock()
	_ = eachRun(len(f.held), isStale, func(begin, end int) error { // a failure only costs memory
		clear(f.held[begin:end])
		return discard(f.memory, f.copied.offset(begin), f.copied.offset(end))
	})
}

// eachRun calls visit for each run of adjacent pages that match. It leaves out the meta pages.
func eachRun(pages int, match func(id int) bool, visit func(begin, end int) error) error {
	for id := metaPages; id < pages; id++ {
		begin := id
		for id < pages && match(id) {
			id++
		}
		if id > begin {
			if err := visit(begin, id); err != nil {
				return err
			}
		}
	}
	return nil
}

func extend(f *os.File, size int64) error {
	info, err := f.Stat()
	if err != nil || info.Size() >= size {
		return err
	}
	return f.Truncate(size)
}

func copyRange(to, from *os.File, begin, end int64) error {
	buf := make([]byte, min(end-begin, 256<<10))
	for ; begin < end; begin += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), end-begin)]
		if _, err := from.ReadAt(buf, begin); err != nil {
			return err
		}
		if _, err := to.WriteAt(buf, begin); err != nil {
			return err
		}
	}
	return nil
}
