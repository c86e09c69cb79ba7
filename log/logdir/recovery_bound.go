package logdir

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/invariants"
	"gregor/log"
)

// A start after a crash reads what lies above the checkpointed recovery points, and what the hints of each log do not
// cover. Both are renewed by the bytes that the directory has taken, so the time of that start does not grow with the
// rate of the producers.
const (
	// defaultRenewalBytes is how much a directory takes between two renewals, and how much its hints may lag after one.
	defaultRenewalBytes = 128 << 20
	// bytesPerCheckpointEntry spaces the renewals of a very large directory, because a checkpoint lists all its logs.
	bytesPerCheckpointEntry = 32 << 10
	// minRenewalInterval spaces those of a fast disk, which reads in a second what it has written in one.
	minRenewalInterval = time.Second
	// minHintBytes is the least that is worth the four writes of a log's hints.
	minHintBytes = 512 << 10
	// hintPause separates the hints of two logs, so that they take few of the disk's operations.
	hintPause = 10 * time.Millisecond
	// syncDelay leaves a burst into logs that do not sync to the page cache, which is what they have asked for.
	syncDelay = 10 * time.Second
)

// growth counts the bytes that a directory has taken since its last renewal.
type growth struct {
	bytes   atomic.Int64
	due     trigger
	renewed trigger
}

// appended is called by the logs.
func (d *Dir) appended(bytes int) {
	if grown := &d.grown; grown.bytes.Add(int64(bytes)) >= d.opts.renewalBytes {
		grown.due.set()
	}
}

// runRenewals bounds what a start after a crash has to read.
func (d *Dir) runRenewals() {
	for {
		select {
		case <-d.stop:
			return
		case <-d.grown.due.wake:
		}
		next := time.Now().Add(minRenewalInterval)
		partitions := d.Partitions()
		d.grown.bytes.Store(min(d.opts.renewalBytes-int64(len(partitions))*bytesPerCheckpointEntry, 0))
		d.grown.due.armed.Store(false)
		d.retryCheckpoints(d.checkpointOne(recoveryPoints))
		d.grown.renewed.set()
		for _, l := range mostLagging(partitions, (*log.Log).HintsLag, d.opts.renewalBytes) {
			l.SaveHints()
			if !d.sleep(hintPause) {
				return
			}
		}
		if !d.sleep(time.Until(next)) {
			return
		}
	}
}

// runLateSyncs moves the recovery points of logs that do not sync their appends. Otherwise a start would read their
// whole active segments. It syncs one log at a time, so that the disk's queue stays short.
func (d *Dir) runLateSyncs() {
	for {
		select {
		case <-d.stop:
			return
		case <-d.grown.renewed.wake:
		}
		if !d.sleep(syncDelay) {
			return
		}
		d.grown.renewed.armed.Store(false)
		due := mostLagging(d.Partitions(), (*log.Log).LeftUnsynced, d.opts.renewalBytes/4)
		for _, l := range due {
			_ = l.Flush() // a log reports by itself that it went offline
			if !d.sleep(hintPause) {
				return
			}
		}
		if len(due) > 0 {
			d.retryCheckpoints(d.checkpointOne(recoveryPoints))
		}
	}
}

// mostLagging returns the logs with the largest lag, as many as bring the sum of the others below limit.
func mostLagging(partitions []*Partition, lagOf func(*log.Log) int64, limit int64) (due []*log.Log) {
	type lag struct {
		log   *log.Log
		bytes int64
	}
	var lags []lag
	var sum int64
	for _, p := range partitions {
		if l := p.Log(); l != nil {
			lags = append(lags, lag{l, lagOf(l)})
			sum += lags[len(lags)-1].bytes
		}
	}
	slices.SortFunc(lags, func(a, b lag) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, l := range lags {
		if sum < limit || l.bytes < invariants.Threshold[int64]("recovery-bound", minHintBytes, 1<<10) {
			break
		}
		due = append(due, l.log)
		sum -= l.bytes
	}
	return due
}

// checkTxnIndexes does the part of a recovery that reads whole segments, while the logs are served.
func (d *Dir) checkTxnIndexes() {
	for _, p := range d.Partitions() {
		if l := p.Log(); l != nil && !d.stopped() {
			l.CheckTxnIndexes()
		}
	}
}

// sleep reports false if the directory is closed first.
func (d *Dir) sleep(duration time.Duration) bool {
	select {
	case <-time.After(duration):
		return true
	case <-d.stop:
		return false
	}
}
