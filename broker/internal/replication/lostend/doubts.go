package lostend

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/atomicfile"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	// DoubtsFile exists while the broker may have records that are not synced, or has logs that may be short.
	DoubtsFile    = "gregor-unsynced.json"
	maxDoubtsFile = 64 << 20
	unknownBoot   = "unknown"
)

// doubt is why a log may end earlier than it did before the start of the broker. The values are stored.
type doubt int8

const (
	noDoubt doubt = iota
	// unproven is a log that is probably whole, as after kill -9, which loses nothing in the page cache. It is taken
	// for short only if a group is beyond its end.
	unproven
	// powerCut is a log that had records only in the page cache of a machine that has restarted since, or may have had.
	powerCut
)

// doubtsNote is the content of DoubtsFile.
type doubtsNote struct {
	// Boot is the machine's boot id during a run with topics that are not synced. A clean stop removes it.
	Boot string `json:"boot,omitempty"`
	// Doubts are those that no run has resolved yet, by topic and partition.
	Doubts map[string]map[int32]doubt `json:"doubts,omitempty"`
}

// doubts knows the logs that may be short. A doubt ends when its replica leads, or has caught up with a leader.
type doubts struct {
	config Config
	wake   log.Signal

	saving   sync.Mutex
	unsynced bool   // this run has had a topic that is not synced
	saved    []byte // nil if there is no file

	mu  sync.Mutex
	all map[logdir.TopicPartition]doubt
}

// MachineBootID returns the id that Linux gives to each of its starts, or "" on other systems.
func MachineBootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

func isUnsynced(t *replica.Topic) bool { return t.Config().FlushMessages > 1 }

func (d *doubts) path() string { return filepath.Join(d.config.DataDir, DoubtsFile) }

func openDoubts(c Config) *doubts {
	d := &doubts{config: c, wake: make(log.Signal, 1), all: map[logdir.TopicPartition]doubt{}}
	last := d.read()
	crash := noDoubt
	switch {
	case last.Boot != "" && last.Boot != c.BootID():
		crash = powerCut
	case last.Boot != "" || !c.Dirs.WasClean():
		crash = unproven
	}
	missing := map[logdir.TopicPartition]bool{}
	for _, id := range c.Missing {
		missing[id.TopicPartition] = true
	}
	for _, t := range c.Replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			if !skipsOffsets(t) || !slices.Contains(p.Leadership().Replicas, c.Replicas.NodeID()) {
				continue
			}
			found := last.Doubts[t.Name][p.Index]
			if isUnsynced(t) {
				found = max(found, crash)
			}
			if missing[p.ID()] || hasUnknownEnd(p) {
				found = max(found, unproven)
			}
			if found != noDoubt {
				d.all[p.ID()] = found
			}
		}
	}
	return d
}

// hasUnknownEnd reports whether damage may have taken a number of the newest records that nothing on the disk tells.
func hasUnknownEnd(p *replica.Partition) bool {
	return p.Log != nil && slices.ContainsFunc(p.Log.Losses(), func(m log.Loss) bool { return m.To == log.UnknownEnd })
}

// read takes a file that is damaged for that of another boot, which is the safe side.
func (d *doubts) read() (note doubtsNote) {
	data, err := vfs.ReadFile(d.config.FS, d.path(), maxDoubtsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return doubtsNote{}
	}
	d.saved = append([]byte{}, data...)
	if err != nil || json.Unmarshal(data, &note) != nil {
		return doubtsNote{Boot: unknownBoot}
	}
	return note
}

func (d *doubts) of(id logdir.TopicPartition) doubt {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.all[id]
}

func (d *doubts) resolve(id logdir.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all[id] != noDoubt {
		delete(d.all, id)
		d.wake.Wake()
	}
}

func (d *doubts) observer() replica.Observer {
	return replica.Observer{
		TopicAdded:    func(t *replica.Topic, _ bool) { d.notice(t) },
		ConfigChanged: d.notice,
		TopicRemoved: func(t *replica.Topic, deleted bool) {
			for _, p := range t.Partitions() {
				if deleted {
					d.resolve(p.ID())
				}
			}
		},
	}
}

// notice writes the file for the first topic that is not synced, before the request that has made it so is answered.
func (d *doubts) notice(t *replica.Topic) {
	if !isUnsynced(t) || t.Internal {
		return
	}
	d.saving.Lock()
	defer d.saving.Unlock()
	if d.unsynced {
		return
	}
	d.unsynced = true
	if d.save() != nil {
		d.wake.Wake() // the job tries again, and reports it
	}
}

func (d *doubts) run(ctx context.Context) {
	job := d.config.Jobs.Job(jobs.Spec{Symptom: DoubtsFile + " cannot be written", Fix: jobs.FixDisk})
	job.Run(ctx, jobs.Schedule{Wake: d.wake}, func(context.Context) error {
		for _, t := range d.config.Replicas.Catalog().All() {
			d.notice(t)
		}
		d.saving.Lock()
		defer d.saving.Unlock()
		return d.save()
	})
}

// close only logs a failure, whose worst result is a gap that was not needed.
func (d *doubts) close() {
	d.saving.Lock()
	defer d.saving.Unlock()
	d.unsynced = false
	if err := d.save(); err != nil {
		d.config.Logger.Warn("the clean stop cannot be noted, so topics with flush.messages above 1 may skip offsets "+
			"at the next start", "file", d.path(), "error", err)
	}
}

// save brings the file up to date. The caller holds saving.
func (d *doubts) save() error {
	note := d.note()
	var data []byte
	if note.Boot != "" || len(note.Doubts) > 0 {
		data, _ = json.Marshal(note) // it has only strings and numbers
	}
	if (data == nil) == (d.saved == nil) && string(data) == string(d.saved) {
		return nil
	}
	var err error
	if data != nil {
		err = atomicfile.Replace(d.config.FS, d.path(), data)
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
	note := doubtsNote{Doubts: map[string]map[int32]doubt{}}
	if d.unsynced {
		if note.Boot = d.config.BootID(); note.Boot == "" {
			note.Boot = unknownBoot // it equals no later boot id
		}
	}
	d.mu.Lock()
	all := maps.Clone(d.all)
	d.mu.Unlock()
	for id, found := range all {
		if note.Doubts[id.Topic] == nil {
			note.Doubts[id.Topic] = map[int32]doubt{}
		}
		note.Doubts[id.Topic][id.Partition] = found
	}
	return note
}
