package replica

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/shortage"
	"gregor/internal/files/osfile"
	"gregor/internal/problem/advice"
	"gregor/log"
)

// DiskAlarm logs that the disk is full: at once, twice a minute while it lasts, and once when there is space again.
// Small appends may fit while large ones fail, so recovery is reported only after a period without failures.
type DiskAlarm struct {
	logger *slog.Logger
	dir    string
	now    func() time.Time

	full  atomic.Int64 // when an append failed last, in Unix nanoseconds; 0 when there is room
	space loglimit.Limiter
	files loglimit.Limiter // the process is out of file descriptors, or the disk out of inodes
}

// NewDiskAlarm returns an alarm that names dir in its messages.
func NewDiskAlarm(logger *slog.Logger, dir string, now func() time.Time) *DiskAlarm {
	return &DiskAlarm{logger: logger, dir: dir, now: now}
}

// RoomAfter is how long appends must succeed before the disk no longer counts as full.
const RoomAfter = 5 * time.Second

// roomAgain reports true once, when the disk stops counting as full.
func (d *DiskAlarm) roomAgain(now time.Time) bool {
	full := d.full.Load()
	return full != 0 && now.Sub(time.Unix(0, full)) >= RoomAfter && d.full.CompareAndSwap(full, 0)
}

// NoteAppend records the result of an append.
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
	if errors.Is(err, osfile.ErrNoInodes) {
		if d.files.Allow() {
			d.logger.Error("no free inodes: writes that need a new segment are rejected; "+shortage.FixInodes, "error", err)
		}
		return
	}
	if !errors.Is(err, log.ErrNoSpace) {
		return
	}
	d.full.Store(d.now().UnixNano())
	if d.space.Allow() {
		d.logger.Error("disk is full: produce requests are refused until there is room; "+advice.FreeDisk,
			"dir", d.dir, "error", err)
	}
}
