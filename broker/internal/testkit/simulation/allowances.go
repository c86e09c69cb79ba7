package simulation

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// measureTime is the longest time from a state of a disk to the broker's last reaction to it.
	measureTime = 30 * time.Second
	// stopMargin is how many points below the stop watermark a disk may be while producers are stopped. They resume two
	// points below it, and the writes in flight need room too.
	stopMargin = 5
	// deleteMargin is the same for early deletion, which ends three points below its watermark.
	deleteMargin = 3
)

// watermarks has the lowest watermarks that the brokers of a drawn run may have had.
type watermarks struct {
	space *space

	mu           sync.Mutex
	stop, delete int64 // in percent; delete is 0 while it is off
	latestStop   int64 // the stop watermark that was set last
}

// note takes a broker setting before it is set.
func (w *watermarks) note(key, value string) {
	percent, _ := strconv.ParseInt(value, 10, 64)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case percent == 0:
	case key == stopPercent:
		w.stop, w.latestStop = min(w.stop, percent), percent
	case key == deletePercent && (w.delete == 0 || percent < w.delete):
		w.delete = percent
	}
}

// reserve returns the free bytes of a disk at the stop watermark.
func (w *watermarks) reserve() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.space.size.Load() * (100 - w.latestStop) / 100
}

// mayStop reports whether a full disk of a subject of space has been a reason to refuse writes since a time.
func (w *watermarks) mayStop(subject string, since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.space.reachedSince(subject, w.stop-stopMargin, since.Add(-measureTime))
}

// mayDelete reports whether such a disk has been a reason to delete records early since a time.
func (w *watermarks) mayDelete(subject string, since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.delete > 0 && w.space.reachedSince(subject, w.delete-deleteMargin, since.Add(-measureTime))
}

// allowances say what the settings of a topic allow a cluster to do to its records. A change of a
// setting may take effect although its request fails, so they have the loosest value that was ever asked for.
type allowances struct {
	watermarks                 *watermarks
	deleted, compacted, tiered bool
	// clockError is how much too early a record may expire, by a clock that is not wrong enough to be outvoted.
	clockError time.Duration

	// Only the run's own goroutine sets these.
	unclean    atomic.Bool // the controller may hold unclean elections by itself
	unsynced   atomic.Bool // records are acknowledged before they are synced
	wantsSyncs atomic.Bool // the last request has set flush.messages to 1
	keepsFiles atomic.Bool // deleted files stay for longer than by default

	mu             sync.Mutex
	retention      time.Duration
	retentionBytes int64
	segmentBytes   int64
	delay          time.Duration
	onlyDeleted    bool // its cleanup.policy has been just delete
}

// risk is a set of causes of a loss that the manual allows.
type risk uint8

const (
	ofUncleanElection risk = 1 << iota
	ofUnsyncedWrites
	// ofUnknownEnd is damage or the recovery of a quorum, which leaves a replica in doubt of its end. It explains a
	// gap, but no missing record.
	ofUnknownEnd
	ofRestore
)

func newAllowances(w *watermarks, settings map[string]string) *allowances {
	policy := settings[cleanupPolicy]
	a := &allowances{
		watermarks: w, deleted: policy != "compact", compacted: strings.Contains(policy, "compact"),
		tiered: settings[remoteStorage] == "true", retention: math.MaxInt64, retentionBytes: math.MaxInt64,
		segmentBytes: math.MaxInt32, delay: math.MaxInt64,
	}
	for key, value := range settings {
		a.note(key, value)
	}
	return a
}

// note takes a topic setting before it is set.
func (a *allowances) note(key, value string) {
	number, _ := strconv.ParseInt(value, 10, 64)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case key == retentionMs && number >= 0:
		a.retention = min(a.retention, time.Duration(number)*time.Millisecond)
	case key == retentionBytes && number >= 0:
		a.retentionBytes = min(a.retentionBytes, number)
	case key == segmentBytes:
		a.segmentBytes = min(a.segmentBytes, number)
	case key == deliverAfter:
		a.delay = min(a.delay, time.Duration(number)*time.Millisecond)
	case key == cleanupPolicy && value == "delete":
		a.onlyDeleted = true
	case key == flushMessages:
		a.unsynced.CompareAndSwap(false, number > 1)
		a.wantsSyncs.Store(number == 1)
	case key == uncleanElection && value == "true":
		a.unclean.Store(true)
	case key == "file.delete.delay.ms" && number > time.Minute.Milliseconds():
		a.keepsFiles.Store(true)
	}
}

// deletes reports whether retention or a full disk may have deleted a record, given what was appended from it on. It
// takes "" for any partition.
func (a *allowances) deletes(partition string, sent time.Time, bytesSince int64) bool {
	a.mu.Lock()
	expired := time.Since(sent.Truncate(time.Millisecond))+a.clockError >= a.retention || bytesSince >= a.retentionBytes
	spared := (a.compacted && !a.onlyDeleted) || a.tiered
	a.mu.Unlock()
	return (a.deleted && expired) || (!spared && a.watermarks.mayDelete(partition, sent))
}

// largestValues returns how many bytes of values a batch can have without exceeding a segment.
func (a *allowances) largestValues() int {
	const overhead = 700 // of the batch, eight records and a codec
	a.mu.Lock()
	defer a.mu.Unlock()
	return int(a.segmentBytes - a.segmentBytes/50 - overhead)
}

func (a *allowances) shortestDelay() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.delay
}
