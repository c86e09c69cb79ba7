package ledger

import (
	"fmt"
	"math"
	"path/filepath"

	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// A leader that has not seen a lost change acts on the old metadata. The methods in this file implement
// follower.Keeper: they copy the records that following such a leader would delete.

// doubt is what a start could not settle about the end of a log. It lasts until the log agrees with a leader's.
type doubt struct {
	// committed says that the metadata has lost changes under which records may have been committed.
	committed bool
	// notedEpoch is the last leader epoch that is known to have been given out only once.
	notedEpoch int32
}

// noteDoubt notes what a leader may lack of a log that stays. It runs before the high watermark is changed for a
// verdict.
func (l *Ledger) noteDoubt(dir *logdir.Partition, v verdict) {
	if !l.config.InCluster || dir.Log() == nil || dir.Log().EndOffset() == 0 {
		return
	}
	if v.keepTail || l.cleanedUp(dir.ID().Topic) {
		l.Replicas.setKeepStart(dir.ID(), true)
	}
	d := doubt{committed: v.keepTail, notedEpoch: math.MaxInt32}
	// A log that has no entry after a clean stop is from Kafka or an earlier release.
	if c := l.Replicas.changesOf(dir.ID()); c.misses(logend.LastEpoch(dir.Log())) && (c.exists() || !l.dirs.WasClean()) {
		d.notedEpoch = c.notedEpoch()
	} else if !d.committed && dir.Log().HighWatermark() == dir.Log().EndOffset() {
		return
	}
	l.doubts.Store(dir.ID(), d)
}

// Distrust has the last leader epoch of a log compared with the leader's before it follows. It is for a log that
// something other than this node of the cluster may have written.
func (l *Ledger) Distrust(id logdir.TopicPartition) {
	value, _ := l.doubts.Load(id)
	d, _ := value.(doubt)
	d.notedEpoch = replica.NoEpoch
	l.doubts.Store(id, d)
}

func (l *Ledger) doubtOf(p *replica.Partition) (doubt, bool) {
	value, _ := l.doubts.Load(p.ID())
	d, found := value.(doubt)
	return d, found
}

// MayRepeat reports whether a leader may have other records than the local log under a leader epoch.
func (l *Ledger) MayRepeat(p *replica.Partition, epoch int32) bool {
	d, found := l.doubtOf(p)
	return found && epoch > d.notedEpoch
}

// Repeated notes that the leader has such records, which proves that the metadata was restored.
func (l *Ledger) Repeated(p *replica.Partition) {
	if d, found := l.doubtOf(p); found {
		d.committed = true
		l.doubts.Store(p.ID(), d)
	}
}

// Agrees notes that the leader has all records of the local log.
func (l *Ledger) Agrees(p *replica.Partition) {
	l.doubts.Delete(p.ID())
	l.Replicas.setKeepStart(p.ID(), false)
}

func (l *Ledger) leadershipChanged(p *replica.Partition) {
	if p.Leadership().IsLeader {
		l.Agrees(p)
	}
}

// KeepTail precedes a truncation at offset.
func (l *Ledger) KeepTail(p *replica.Partition, offset int64) error {
	d, found := l.doubtOf(p)
	switch {
	case !found || offset >= p.Log.EndOffset():
	case d.committed:
		return l.copyAside(p, "a leader that was elected from old metadata lacks these records", offset, math.MaxInt64)
	case offset >= p.Log.HighWatermark(): // the log itself saves what it knows to be committed
		// Every kill of a leader can leave such records, so they are no reason for a warning or a stuck replica.
		path, err := setaside.CopyUnconfirmed(l.config.FS, p.Log, offset)
		if err != nil {
			l.config.Logger.Warn("cannot keep a copy of truncated records", "file", path, "error", err)
		} else {
			l.config.Logger.Info("keeping a copy of truncated records; you need it only if the metadata was restored "+
				"from a backup since this broker last ran", "file", path)
		}
	}
	return nil
}

// KeepHead precedes the deletion of the records below offset, which the leader has deleted.
func (l *Ledger) KeepHead(p *replica.Partition, offset int64) error {
	if p.Topic.Internal {
		return nil
	}
	if p.Topic.CleanupHeld(p.Topic.Config()) {
		l.Replicas.setKeepStart(p.ID(), true) // the hold may end before the copy has succeeded
	}
	if !l.Replicas.changesOf(p.ID()).KeepStart {
		return nil
	}
	return l.copyAside(p, "a leader has deleted these records on the word of old metadata", 0, offset)
}

// copyAside uses one directory for all that a run copies of a log for one reason.
func (l *Ledger) copyAside(p *replica.Partition, reason string, from, to int64) error {
	l.copying.Lock()
	defer l.copying.Unlock()
	dir := filepath.Join(filepath.Dir(p.Log.Dir()), setaside.Name(p.ID(), fmt.Sprint(l.run, p.Topic.ID, reason)))
	l.dirs.NoteStray(dir)
	copied, err := setaside.Copy(l.config.FS, p.Log, from, to, setaside.Stray{Dir: dir, Reason: reason, TopicID: p.Topic.ID})
	if err != nil {
		return fmt.Errorf("setting records aside, because %s: %w; correct that, or stop this broker and move %s out of "+
			"the log directory", reason, err, p.Log.Dir())
	}
	if copied {
		l.aside.Add(dir)
		l.config.Logger.Warn("part of a log is set aside; "+setaside.Advice,
			"command", setaside.Command(),
			"partition", p.ID().String(), "dir", dir, "reason", reason)
	}
	return nil
}
