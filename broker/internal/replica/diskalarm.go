package replica

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/broker/internal/loglimit"
	"gregor/log"
)

// DiskAlarm tells the operator that the disk is full: at once, then twice a minute while it lasts, and once when there is room again. Clients
// are told with each answer. Small appends may still fit when large ones do not: room is not told of before an append that failed is some time ago.
type DiskAlarm struct {
	logger *slog.Logger
	dir    string
	now    func() time.Time

	full  atomic.Int64 // when an append failed last, in Unix nanoseconds; 0 when there is room
	told  loglimit.Limiter
	files loglimit.Limiter // the process is out of file descriptors
}

// NewDiskAlarm returns an alarm that names dir in its messages.
func NewDiskAlarm(logger *slog.Logger, dir string, now func() time.Time) *DiskAlarm {
	return &DiskAlarm{logger: logger, dir: dir, now: now}
}

// RoomAfter is how long no append may have failed before there is room again.
const RoomAfter = 5 * time.Second

// roomAgain says, once, whether there is room again at a time.
func (d *DiskAlarm) roomAgain(now time.Time) bool {
	full := d.full.Load()
	return full != 0 && now.Sub(time.Unix(0, full)) >= RoomAfter && d.full.CompareAndSwap(full, 0)
}

// NoteAppend takes note of how an append ended.
func (d *DiskAlarm) NoteAppend(err error) {
	if err == nil {
		if d.full.Load() != 0 && d.roomAgain(d.now()) {
			d.logger.Info("there is room on the disk again, writing goes on", "dir", d.dir)
		}
		return
	}
	if (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)) && d.files.Allow() {
		d.logger.Error("too many open files: writes that need a new segment are rejected; "+
			"raise the limit (ulimit -n, LimitNOFILE=) or lower max.connections", "error", err)
	}
	if !errors.Is(err, log.ErrNoSpace) {
		return
	}
	d.full.Store(d.now().UnixNano())
	if d.told.Allow() {
		d.logger.Error("disk is full: produce requests are refused until there is room; delete topics or files, or make the disk larger",
			"dir", d.dir, "error", err)
	}
}
