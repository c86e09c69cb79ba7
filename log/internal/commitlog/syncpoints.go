package commitlog

import (
	"time"

	"gregor/log/internal/syncpoint"
)

// progressDelay is how long after a frame its sequence number reaches the sync points, so that no write pays for it.
const progressDelay = 100 * time.Millisecond

// noteProgress has it recorded soon that the frames below next are durable. l.mu must be held.
func (l *Log) noteProgress(next uint64) {
	if l.progress == 0 {
		time.AfterFunc(progressDelay, l.recordProgress)
	}
	l.progress = next
}

func (l *Log) recordProgress() {
	l.mu.Lock()
	next := l.progress
	l.progress = 0
	l.mu.Unlock()
	l.opts.SyncPoints.AdvanceCommitLog(next)
}

// SyncPoint returns where the last recorded sync of the segments ended.
func (p *Partition) SyncPoint() syncpoint.Point {
	point := p.log.opts.SyncPoints.Point(p.name)
	if !sameTopic(point.TopicID, p.currentTopicID()) {
		return syncpoint.Point{}
	}
	return point
}

// AdvanceSyncPoint records a sync of the segments that has succeeded.
func (p *Partition) AdvanceSyncPoint(to syncpoint.Point) {
	to.TopicID = p.currentTopicID()
	p.log.opts.SyncPoints.Advance(p.name, to)
}

// FlushSyncPoint makes the sync point durable.
func (p *Partition) FlushSyncPoint() { p.log.opts.SyncPoints.Flush() }

// RetractSyncPoint must succeed before synced records are cut off or replaced.
func (p *Partition) RetractSyncPoint() error {
	p.log.opts.SyncPoints.Retract(p.name)
	return p.log.opts.SyncPoints.Sync()
}

func (p *Partition) currentTopicID() [16]byte {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.topicID
}

// sameTopic compares two topic ids. Zeros match any.
func sameTopic(a, b [16]byte) bool { return a == b || a == [16]byte{} || b == [16]byte{} }
