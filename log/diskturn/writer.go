package diskturn

import (
	"errors"
	"sync"
	"sync/atomic"

	"gregor/log/vfs"
)

// Writer sends dirty ranges of one file to the disk in turns. On a slow disk, a range need not have arrived before the
// next starts. The zero value is ready for one goroutine.
//
// Its errors must be treated like those of a sync, which would not report them again. So a sync of the same handle
// counts only if Wait has succeeded before it.
type Writer struct {
	running    sync.WaitGroup
	overlapped bool
	failure    atomic.Pointer[error]
}

// Writeback sends a dirty range of file to the disk, and waits for it. Its error must be treated like that of a sync.
func (d *Disk) Writeback(work Work, file vfs.File, pos, size int64) error {
	var w Writer
	_ = w.Start(d, work, file, pos, size) // Wait has the error too
	return w.Wait()
}

// Start returns when all of a range is on its way. It may return the error of an earlier range.
func (w *Writer) Start(d *Disk, work Work, file vfs.File, pos, size int64) error {
	pages, ok := file.(vfs.Writeback)
	if !ok || size == 0 {
		return w.err()
	}
	for at, end := pageStart(pos), pos+size; at < end && w.err() == nil; {
		from := at
		if !d.Contended() {
			w.note(pages.AwaitWriteback(from, end-from))
			break
		}
		t := d.await(work, end-from)
		at += t.bytes
		write := func() {
			defer d.end(t)
			w.note(pages.AwaitWriteback(from, t.bytes))
		}
		if t.overlaps {
			w.overlapped = true
			// The wait alone would write nothing until a page that it shares with the last range has arrived.
			_ = pages.StartWriteback(from, t.bytes) // the wait reports a failure
			w.running.Go(write)
		} else {
			write()
		}
	}
	return w.err()
}

// Wait returns when all ranges have arrived, with the first error.
func (w *Writer) Wait() error {
	w.running.Wait()
	return w.err()
}

// Finish passes the result of Wait to done, on another goroutine if the caller would have to wait.
func (w *Writer) Finish(done func(error)) {
	if w.overlapped {
		go func() { done(w.Wait()) }()
		return
	}
	done(w.err())
}

func (w *Writer) note(err error) {
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		w.failure.CompareAndSwap(nil, &err)
	}
}

func (w *Writer) err() error {
	if err := w.failure.Load(); err != nil {
		return *err
	}
	return nil
}
