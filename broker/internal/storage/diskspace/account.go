package diskspace

import (
	"math"
	"time"

	"gregor/log/diskroom"
	"gregor/log/vfs"
)

const (
	// settleTime is how long removed bytes count as free while the file system does not show their space. btrfs
	// returns it with its next commit, which can take half a minute.
	settleTime = time.Minute
	// maxOverhang bounds the space that a file system is assumed to have set aside beyond the ends of growing files.
	maxOverhang = 1 << 30
)

// account divides the used space of a file system into live data and passing use, and knows what running work has
// reserved. Only live data stops producers or has records deleted. The account does no I/O.
type account struct {
	usage vfs.Usage // the last measurement, less what has been written since
	marks marks
	level level

	working  int64 // written by running jobs
	adding   int64 // the part of working and reserved that will stay, and so counts against the delete watermark
	reserved int64 // promised to running jobs, and not written yet
	firm     int64 // the part of reserved that is for jobs which repay, and so does not give way to producers
	lent     int64 // the part of working and reserved that is for such jobs
	held     int64 // deleted files, caches and spilled requests

	removed  []removal // the oldest first
	settling int64     // their sum
}

// removal is bytes that have been removed, and whose space has not been seen to come back.
type removal struct {
	bytes int64
	until time.Time
}

// passing returns the used bytes that are not live data.
func (a *account) passing() int64 { return a.working + a.held + a.settling }

// observe takes a new measurement. More free space than expected is that of removed files.
func (a *account) observe(usage vfs.Usage, now time.Time) {
	returned := max(usage.Free-a.usage.Free, 0)
	a.usage = usage
	for len(a.removed) > 0 {
		oldest := &a.removed[0]
		seen := oldest.bytes
		if now.Before(oldest.until) {
			seen = min(seen, returned)
			returned -= seen
		}
		oldest.bytes -= seen
		a.settling -= seen
		if oldest.bytes > 0 {
			break
		}
		a.removed = a.removed[1:]
	}
}

// remove notes bytes whose files are about to be removed.
func (a *account) remove(bytes int64, now time.Time) {
	if bytes > 0 {
		a.removed = append(a.removed, removal{bytes, now.Add(settleTime)})
		a.settling += bytes
	}
}

// freeForProducers returns the free space by which the level is set. Passing use counts as free, because it gives way.
// It at most doubles the space, so producers stop before the disk is full even if it fails to.
//
// A loan is known not to grow, so it counts for more: producers stop for it only when two margins are left beside it,
// and followers when one is.
func (a *account) freeForProducers() int64 {
	free := a.usage.Free - a.firm
	left := max(free, 0)
	factor := float64(a.marks.stop) / float64(max(2*a.marks.margin(), 1))
	forLoans := min(float64(a.lent), float64(left)*max(factor-2, 0))
	return free + min(a.passing()+a.firm, left+int64(forLoans))
}

// tight reports whether the disk is close enough to a watermark to free what costs nothing.
func (a *account) tight() bool { return a.usage.Total > 0 && a.usage.Free < a.marks.tight() }

// room returns how much more work of a kind may write, if the disk has repaid bytes more once it is done. The result is
// negative if running work has to give way.
func (a *account) room(use diskroom.Use, repaid int64) int64 {
	if a.usage.Total <= 0 {
		return math.MaxInt64 / 2 // the file system does not tell its size
	}
	free := a.usage.Free - a.reserved
	switch use {
	case diskroom.Rescue:
		return a.usage.Free // other work gives up its reservations
	case diskroom.Addition:
		return min(free-a.marks.stop-a.marks.margin(), a.roomBelowDelete())
	}
	leave := a.marks.stop + a.marks.margin()
	if unused := a.usage.Free + a.passing(); a.level != open || unused < leave {
		// Live data alone has brought the disk to the watermark. A replacement can shrink that data, so it may borrow
		// half of the reserve.
		leave = (unused + 1) / 2
	}
	// The margin is never lent: offsets, transactions and the metadata are written meanwhile.
	return free - max(leave-repaid, min(leave, a.marks.margin()))
}

// roomBelowDelete returns how much more live data the disk takes before records are deleted for it.
func (a *account) roomBelowDelete() int64 {
	if a.marks.delete == 0 {
		return math.MaxInt64
	}
	return a.usage.Free + a.passing() - a.adding - a.marks.delete - a.marks.margin()
}

// overhang returns the space that running jobs may take beyond what they have written. XFS sets aside about as much
// again while a file grows.
func (a *account) overhang() int64 { return min(a.working, maxOverhang) }
