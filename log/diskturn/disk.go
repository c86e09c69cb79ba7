package diskturn

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// contendedFor is how long after an awaited write another is expected.
	contendedFor = 10 * time.Second

	// pieceBytes is what bulk work may have in the disk's queue while awaited writes are late. Cloud volumes count that
	// much as one operation.
	pieceBytes = pieceUnits * unitBytes
	// Beyond one piece, the queue grows by smaller units. On many volumes, one piece takes as long as a write.
	unitBytes  = 128 << 10
	pieceUnits = 2

	// quickTurn is the time within which a turn shows that the disk's queue is short. Awaited writes are then late for
	// another reason, such as a busy CPU. Linux throttles the writeback to an SSD from the same latency of reads on.
	quickTurn = 2 * time.Millisecond

	// The pause after a turn is at most pauseFactor times the turn and at most maxPause. So bulk work has the disk for
	// a fifth of the time even if the awaited writes are always late.
	pauseFactor = 4
	maxPause    = 50 * time.Millisecond
	// scrubPause is how many times as long as its turn scrubbing rests while the disk limits other work. It never ends,
	// so an equal share could keep a follower from ever catching up.
	scrubPause = 15
	// restAfter is the time without a turn from which bulk work counts as absent.
	restAfter = 500 * time.Millisecond
	// maxWait is how long a piece waits before it goes out of turn. It keeps clients from timing out in a long queue,
	// or behind a read that hangs.
	maxWait = 5 * time.Second
)

// Disk shares one file system between awaited writes and bulk work. The zero value is ready for use. All methods may be
// called concurrently.
type Disk struct {
	// awaited is set by each awaited write, and cleared when that is found to be long ago. It spares the readers of an
	// idle disk the lock.
	awaited atomic.Bool

	mu          sync.Mutex
	lateness    lateness
	probe       probe
	waiting     [Kinds][]*turn
	running     [Kinds]int // turns
	next        Work       // the kind that is asked first
	inFlight    int        // units
	window      window
	endedAt     time.Time // of the last turn
	slowTurns   bool      // the last turn was not quick
	pausedUntil time.Time
	scrubAfter  time.Time   // it has no timer, because the turns of the other work dispatch it
	resume      *time.Timer // nil unless work waits for pausedUntil
	usage       usage

	cache pageCache // nil except in tests
}

// turn is one piece of work, or several if the disk is fast enough.
type turn struct {
	work         Work
	bytes        int64 // wanted, and once it has begun, allowed
	granted      chan struct{}
	asked, began time.Time
	// overlaps says that the next turn of the same worker is worth starting before this one ends.
	overlaps bool
}

func (t *turn) units() int { return max(int((t.bytes+unitBytes-1)/unitBytes), pieceUnits) }

// Awaited reports a write that an acknowledgement has waited for.
func (d *Disk) Awaited(kind Write, bytes int64, took time.Duration) {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.awaited.Store(true)
	d.probe.endIfDue(&d.lateness, now)
	d.probe.written += bytes
	if d.inFlight > 0 {
		d.window.writes++
	}
	d.lateness.note(kind, bytes, took, d.companyOf(now.Add(-took)), now)
	if kind != WritebackStart {
		d.usage.noteWrite(bytes, took, d.lateness.latency(), now)
	}
}

// companyOf judges an awaited write that has just ended. d.mu must be held.
func (d *Disk) companyOf(began time.Time) company {
	switch {
	case d.inFlight > 0 || began.Before(d.endedAt):
		return besideBulk
	case began.Sub(d.endedAt) > restAfter:
		return alone
	case d.probe.running && began.Sub(d.endedAt) > max(settleTime, d.lateness.took.all):
		return alone
	}
	return betweenTurns
}

// Contended reports whether clients have waited for the disk lately. If not, bulk work takes no turns.
func (d *Disk) Contended() bool {
	if d == nil || !d.awaited.Load() {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	recent := time.Since(d.lateness.notedAt) < contendedFor
	d.awaited.Store(recent)
	return recent
}

// Do waits for a turn, and calls transfer with the number of bytes that it may read or write. That is all that are
// wanted, or a multiple of 128 KiB. transfer must return only when the disk is done. Do returns the same number.
func (d *Disk) Do(work Work, wanted int64, transfer func(allowed int64)) int64 {
	if !d.Contended() {
		transfer(wanted)
		return wanted
	}
	t := d.await(work, wanted)
	defer d.end(t)
	transfer(t.bytes)
	return t.bytes
}

// await returns a turn that has begun. The caller must end it.
func (d *Disk) await(work Work, wanted int64) *turn {
	t := &turn{work: work, bytes: wanted, granted: make(chan struct{})}
	d.mu.Lock()
	t.asked = time.Now()
	if d.inFlight == 0 && !d.probe.running && t.asked.Sub(d.endedAt) > restAfter {
		d.probe.restart(t.asked)
	}
	d.waiting[work] = append(d.waiting[work], t)
	d.dispatch(t.asked)
	d.mu.Unlock()
	select {
	case <-t.granted:
	case <-time.After(maxWait):
		d.mu.Lock()
		defer d.mu.Unlock()
		if i := slices.Index(d.waiting[work], t); i >= 0 {
			now := time.Now()
			d.grant(work, i, pieceUnits, now)
			d.dispatch(now)
		}
	}
	return t
}

func (d *Disk) end(t *turn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	took := now.Sub(t.began)
	d.slowTurns = took >= quickTurn
	d.probe.endIfDue(&d.lateness, now)
	d.probe.bulk += t.bytes
	var late time.Duration
	if d.slowTurns {
		late = d.lateness.at(now)
		d.probe.beginIfDue(&d.lateness, now)
	}
	d.window.resize(&d.lateness, late, t, now)
	if d.probe.running {
		// The writes during a probe say nothing about the size of the window.
		d.window.evidence = evidence{resizedAt: d.probe.endsAt()}
	}
	if late > 0 && d.window.extra == 0 {
		d.pausedUntil = now.Add(min(late, pauseFactor*took, maxPause))
	}
	if t.work == Scrub && d.limitsOtherThan(Scrub) {
		d.scrubAfter = now.Add(scrubPause * took)
	}
	d.inFlight -= t.units()
	d.running[t.work]--
	d.endedAt = now
	felt := late > 0 || (d.slowTurns && d.lateness.slowed())
	d.usage.noteTurn(t.work, t.bytes, t.began.Sub(t.asked), felt, now)
	d.dispatch(now)
}

func (d *Disk) limitsOtherThan(work Work) bool {
	for other := range Kinds {
		if other != work && d.Limits(other) {
			return true
		}
	}
	return false
}

// dispatch begins the turns that are due, one of each kind after the other. d.mu must be held.
func (d *Disk) dispatch(now time.Time) {
	d.probe.endIfDue(&d.lateness, now)
	pause := d.pausedUntil.Sub(now)
	if d.probe.running {
		pause = max(pause, d.probe.endsAt().Sub(now))
	}
	for idle := Work(0); idle < Kinds && d.inFlight <= d.window.extra; d.next = (d.next + 1) % Kinds {
		if len(d.waiting[d.next]) == 0 || (d.next == Scrub && now.Before(d.scrubAfter)) {
			idle++
			continue
		}
		if pause > 0 {
			if d.resume == nil {
				d.resume = time.AfterFunc(pause, d.endPause)
			}
			break
		}
		d.grant(d.next, 0, d.window.size()-d.inFlight, now)
		idle = 0
	}
	var limited [Kinds]bool
	for work := range Kinds {
		limited[work] = len(d.waiting[work]) > 0 || (d.running[work] > 0 && d.inFlight > d.window.extra)
	}
	d.usage.noteLimited(limited, now)
}

func (d *Disk) endPause() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resume = nil
	d.dispatch(time.Now())
}

// grant begins the i-th waiting turn of a kind, with at most the given number of units. d.mu must be held.
func (d *Disk) grant(work Work, i, units int, now time.Time) {
	t := d.waiting[work][i]
	d.waiting[work] = slices.Delete(d.waiting[work], i, i+1)
	t.bytes = min(t.bytes, int64(units)*unitBytes)
	t.began = now
	t.overlaps = d.slowTurns && d.window.extra > 0
	d.inFlight += t.units()
	d.running[work]++
	d.window.filled = d.window.filled || d.inFlight > d.window.extra
	close(t.granted)
}
