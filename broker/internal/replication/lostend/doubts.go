package lostend

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/spare"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
)

// fewTopics is how many topics may each cost their request a write of DoubtsFile. Further ones sync for a moment longer.
const fewTopics = 8

// doubt is why a log may end earlier than it did before the start of the broker. The values are stored.
type doubt int8

const (
	noDoubt doubt = iota
	// unproven is a log that is probably whole, as after kill -9, which loses nothing in the page cache. It is taken
	// for short only if a group is beyond its end.
	unproven
	// powerCut is a log that had records only in the page cache of a machine that has restarted since, or may have had.
	powerCut
	// copied is a log in a copy of a single broker's directory, whose original may have gone on for any time.
	copied
)

// doubts knows the logs that may be short. A doubt ends when its replica leads, or has caught up with a leader.
//
// It also keeps what the next start will judge by. A log acknowledges records without a sync only while DoubtsFile
// names its topic, and the file names the topic until those records are synced.
type doubts struct {
	config Config
	wake   log.Signal
	// allowed are the topics whose logs may leave out syncs. It changes with saving held.
	allowed atomic.Pointer[topicSet]
	// unsynced are the topics that the file must name. It too changes with saving held.
	unsynced atomic.Pointer[topicSet]
	failing  atomic.Bool // the last update has failed

	saving sync.Mutex
	saved  []byte // nil if there is no file, and empty if its content is not known

	mu  sync.Mutex
	all map[logdir.TopicPartition]doubt
}

func isUnsynced(t *replica.Topic) bool { return t.Config().FlushMessages > 1 }

func (d *doubts) path() string { return filepath.Join(d.config.DataDir, DoubtsFile) }

func openDoubts(c Config) *doubts {
	d := &doubts{config: c, wake: make(log.Signal, 1), saved: c.LastRun.content}
	d.all = findDoubts(c, c.LastRun.unsyncedTopics(d.configured()))
	d.allowed.Store(&topicSet{})
	d.unsynced.Store(&topicSet{})
	c.Replicas.SyncUnless(func(topic string) bool { return d.allowed.Load().has(topic) })
	d.updateOrRetry()
	return d
}

// findDoubts adds the doubts of this start to those that earlier runs have left.
func findDoubts(c Config, unsynced topicSet) map[logdir.TopicPartition]doubt {
	all := map[logdir.TopicPartition]doubt{}
	missing := map[logdir.TopicPartition]bool{}
	for _, id := range c.Missing {
		missing[id.TopicPartition] = true
	}
	for _, t := range c.Replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			if !skipsOffsets(t) || !slices.Contains(p.Leadership().Replicas, c.Replicas.NodeID()) {
				continue
			}
			found := c.LastRun.doubtOf(p.ID(), unsynced, c.BootID)
			if missing[p.ID()] || hasUnknownEnd(p) {
				found = max(found, unproven)
			}
			if found != noDoubt {
				all[p.ID()] = found
			}
		}
	}
	return all
}

// hasUnknownEnd reports whether damage may have taken a number of the newest records that nothing on the disk tells.
func hasUnknownEnd(p *replica.Partition) bool {
	return p.Log != nil && slices.ContainsFunc(p.Log.Losses(), func(m log.Loss) bool { return m.To == log.UnknownEnd })
}

func (d *doubts) of(id logdir.TopicPartition) doubt {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.all[id]
}

// resolve reports whether there was a doubt. The caller then wakes the job, so that the file loses it too.
func (d *doubts) resolve(id logdir.TopicPartition) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	found := d.all[id]
	delete(d.all, id)
	return found != noDoubt
}

func (d *doubts) observer() replica.Observer {
	return replica.Observer{
		TopicAdded:    func(t *replica.Topic, _ bool) { d.notice(t) },
		ConfigChanged: d.notice,
		TopicRemoved: func(t *replica.Topic, deleted bool) {
			for _, p := range t.Partitions() {
				if deleted && d.resolve(p.ID()) {
					d.wake.Wake()
				}
			}
			if _, named := (*d.allowed.Load())[t.Name]; named {
				d.wake.Wake()
			}
		},
	}
}

// awaitsFile reports whether a topic syncs only because the file does not name it yet.
func (d *doubts) awaitsFile(t *replica.Topic) bool {
	return isUnsynced(t) && !d.allowed.Load().has(t.Name)
}

// notice follows a change of a topic's configuration.
func (d *doubts) notice(t *replica.Topic) {
	switch {
	case d.awaitsFile(t) && len(*d.allowed.Load()) < fewTopics:
		d.updateOrRetry() // the change takes effect before its request is answered
	case d.awaitsFile(t):
		d.wake.Wake() // the job names many topics in one write
	case !isUnsynced(t) && d.unsynced.Load().has(t.Name):
		// The job has the time to sync what the topic has written. The name may also be left over from a deleted topic.
		d.wake.Wake()
	}
}

// updateOrRetry leaves a failure to the job, which reports it, so that not every topic of a start tries again.
func (d *doubts) updateOrRetry() {
	if d.failing.Load() || d.update(d.configured) != nil {
		d.wake.Wake()
	}
}

func (d *doubts) run(ctx context.Context) {
	job := d.config.Jobs.Job(jobs.Spec{Symptom: DoubtsFile + " cannot be written", Fix: jobs.FixDisk})
	job.Run(ctx, jobs.Schedule{Wake: d.wake}, func(context.Context) error { return d.update(d.configured) })
}

// close only logs a failure, whose worst result is a gap that was not needed.
func (d *doubts) close() {
	if err := d.update(func() topicSet { return topicSet{} }); err != nil {
		d.config.Logger.Warn("the clean stop cannot be noted, so topics with flush.messages above 1 may skip offsets "+
			"at the next start", "file", d.path(), "error", err)
	}
}

// configured returns the topics whose settings turn the syncs off.
func (d *doubts) configured() topicSet {
	topics := newTopicSet(d.config.Settings().Defaults.FlushMessages > 1)
	for _, t := range d.config.Replicas.Catalog().Unsorted() {
		topics.put(t.Name, isUnsynced(t))
	}
	return topics
}

// update brings the file up to date, and lets the topics that wanted returns leave out syncs. If the file cannot be
// written, those that it does not name go on syncing.
func (d *doubts) update(wanted func() topicSet) error {
	d.saving.Lock()
	defer d.saving.Unlock()
	topics := wanted()
	d.allow(d.allowed.Load().intersect(topics))
	d.unsynced.Store(new(d.syncAllBut(topics)))
	err := d.save()
	d.failing.Store(err != nil)
	if err != nil {
		return err
	}
	d.allow(topics)
	if !maps.Equal(topics, wanted()) {
		d.wake.Wake() // notice may have compared a change with the former set
	}
	return nil
}

// allow changes which logs leave out syncs. The caller holds saving.
func (d *doubts) allow(topics topicSet) {
	if named := *d.unsynced.Load(); invariants.Enabled && !maps.Equal(topics.intersect(named), topics) {
		invariants.Failf("the topics %v leave out syncs, but %s names only %v", topics, DoubtsFile, named)
	}
	before := *d.allowed.Swap(&topics)
	if !maps.Equal(before, topics) {
		d.config.Replicas.ConfigureLogsOf(func(topic string) bool { return before.has(topic) != topics.has(topic) })
	}
}

// syncAllBut syncs the logs that no longer leave out syncs. It returns topics, and those for which that has failed. The
// caller holds saving.
func (d *doubts) syncAllBut(topics topicSet) topicSet {
	before, unsynced := *d.unsynced.Load(), maps.Clone(topics)
	if maps.Equal(before.intersect(topics), before) {
		return unsynced
	}
	for _, p := range d.config.Dirs.Unsorted() {
		if name := p.ID().Topic; before.has(name) && !topics.has(name) && !syncRecords(p.Log()) {
			unsynced.put(name, true)
		}
	}
	return unsynced
}

// syncRecords reports whether all that l has had before the call is synced. l may be closed, or nil.
func syncRecords(l *log.Log) bool {
	return l == nil || l.RecoveryPoint() >= l.EndOffset() || l.Flush() == nil
}

// save writes the file if it has to change. The caller holds saving.
func (d *doubts) save() error {
	note := d.note()
	var data []byte
	if note.Boot != "" || len(note.Doubts) > 0 {
		data, _ = json.Marshal(note) // it has only strings and numbers
	}
	if (data == nil) == (d.saved == nil) && string(data) == string(d.saved) {
		return nil
	}
	d.saved = []byte{} // a write that fails may have replaced the file
	var err error
	if data != nil {
		err = spare.Use(d.config.DataDir, func() error { return atomicfile.Replace(d.config.FS, d.path(), data) })
	} else if err = d.config.FS.Remove(d.path()); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = d.config.FS.SyncDir(d.config.DataDir)
	}
	if err == nil {
		d.saved = data
	}
	return err
}

// note returns what the file must say. The caller holds saving.
func (d *doubts) note() doubtsNote {
	note := doubtsNote{Unsynced: *d.unsynced.Load(), Doubts: map[string]map[int32]doubt{}}
	if len(note.Unsynced) > 0 {
		note.Boot = cmp.Or(d.config.BootID, unknownBoot) // which equals no later boot id
	}
	d.mu.Lock()
	all := maps.Clone(d.all)
	d.mu.Unlock()
	for id, found := range all {
		note.add(id, found)
	}
	return note
}
