package repair

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/spare"
	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	maxStampSize = 64 << 20
	// runsPath has a node for each broker. Its keys are the ids of the broker's log directories, each with the number
	// of the last run that used it, latestKey and tracedKey.
	runsPath  = "/gregor/runs"
	latestKey = "latest"
	// tracedKey has the last run that began with a trace of each lost log on its disks. Release 0.8 keeps none.
	tracedKey = "traced"
)

// stamp is the content of cluster.RunFile. It says which run of the broker has last used a log directory.
type stamp struct {
	Directory string `json:"directory"` // a random id, which a copy shares
	Run       int64  `json:"run"`
	// Ended is needed beside the marker of a clean stop, which a failed start on a snapshot would write too.
	Ended bool `json:"ended"`
	// Epochs has the leader epoch of each partition's last record when the run ended. The checkpoints show a partition
	// that was replaced by a shorter copy, and this shows one whose last records have been truncated since.
	Epochs map[string]int32 `json:"epochs,omitempty"`
	// Discarded has the leader epochs that a partition has truncated in favour of records of earlier ones. After a
	// crash, nothing else shows that a log which ends in one of them is an old copy.
	Discarded map[string][]int32 `json:"discarded,omitempty"`
	// Checksum covers the other fields. Releases before format 8 write none.
	Checksum uint32 `json:"checksum,omitempty"`
}

func (s stamp) sum() uint32 {
	s.Checksum = 0
	data, _ := json.Marshal(s) // no field can fail
	return crc32.ChecksumIEEE(data)
}

// runs numbers the runs of a broker, in its log directories and in the metadata. The files of an old copy are
// consistent, so only a number that is kept elsewhere shows their age.
type runs struct {
	config *Config
	path   string
	// evidence is what examine has found of each partition that has a directory.
	evidence map[logdir.TopicPartition]election.Evidence
	// outdated says that examine has found an old copy of a directory.
	outdated bool
	// newDirectory says that it has found one that no earlier run has used.
	newDirectory bool
	// showsLosses says that each log which the last process has had or has missed has left a trace in the directories.
	showsLosses bool

	mu     sync.Mutex
	stamps map[string]stamp // by log directory
	latest int64            // the highest number in the directories and the metadata
	begun  bool
	traced bool // see tracedKey
	// discarded goes into the stamp of every directory, because a partition can move.
	discarded map[string][]int32
}

func newRuns(c *Config, nodeID int32) *runs {
	return &runs{config: c, path: runsPath + "/" + strconv.Itoa(int(nodeID)), stamps: map[string]stamp{},
		discarded: map[string][]int32{}, evidence: map[logdir.TopicPartition]election.Evidence{}}
}

// examine compares the directories with the metadata, which must be up to date. Each is examined only once, because
// begin replaces the evidence.
func (r *runs) examine(ctx context.Context) error {
	stored := map[string]int64{}
	err := r.config.Metadata.UpdateConfig(ctx, r.path, func(keys map[string]string, _ controller.ConfigUpdate) error {
		for key, value := range keys {
			stored[key], _ = strconv.ParseInt(value, 10, 64) // what is no number proves nothing
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = max(r.latest, stored[latestKey])
	isFirst := len(r.stamps) == 0 // a later call finds the run of this process
	for _, dir := range r.config.Dirs.Status() {
		if _, examined := r.stamps[dir.Path]; examined || dir.Err != nil {
			continue
		}
		s := r.read(dir.Path)
		e := s.judge(stored, r.config.Dirs.WasClean())
		if e == election.Outdated {
			r.outdated = true
			r.config.Logger.Warn("log directory is older than this broker's last run, as after a restore from a backup; "+
				"its replicas do not lead until they have caught up, and partitions with one replica go on from what it has",
				"dir", dir.Path, "run", s.Run, "last_run", stored[s.Directory])
		}
		for _, p := range dir.Partitions {
			r.evidence[p.ID()] = e
			if e == election.Current {
				r.evidence[p.ID()] = s.judgeLog(p)
			}
			// A crash leaves neither sign of a clean stop. With one of them, another broker has used the directory
			// since.
			if r.evidence[p.ID()] == election.Unproven && (s.Ended || r.config.Dirs.WasClean()) {
				r.config.Ledger.Distrust(p.ID())
			}
			if epochs := s.Discarded[p.ID().String()]; epochs != nil {
				r.discarded[p.ID().String()] = epochs
				if e == election.Unproven && slices.Contains(epochs, lastRecordEpoch(p.Log())) {
					r.evidence[p.ID()] = election.Lost
				}
			}
		}
		if s.Directory == "" {
			s.Directory, r.newDirectory = rand.Text(), true
		}
		r.stamps[dir.Path], r.latest = s, max(r.latest, s.Run)
	}
	if isFirst {
		r.showsLosses = stored[tracedKey] == stored[latestKey] && r.areThoseOfLatestRun(stored)
	}
	return nil
}

// areThoseOfLatestRun compares the stamps with the numbers in the metadata. The caller holds mu.
func (r *runs) areThoseOfLatestRun(stored map[string]int64) bool {
	used := 0
	for key, run := range stored {
		if key != latestKey && key != tracedKey && run == stored[latestKey] {
			used++
		}
	}
	for _, s := range r.stamps {
		if s.Run == 0 || s.Run < stored[latestKey] || stored[s.Directory] != stored[latestKey] {
			return false
		}
	}
	return used == len(r.stamps)
}

// judge compares a stamp, which is zero for a directory that has none, with the numbers in the metadata.
func (s stamp) judge(stored map[string]int64, clean bool) election.Evidence {
	switch {
	case s.Run < stored[s.Directory]:
		return election.Outdated
	case clean && s.Run == stored[latestKey] && (s.Ended || s.Run == 0): // 0 is Kafka, or an earlier release
		return election.Current
	}
	return election.Unproven
}

// judgeLog compares a log with the stamp of a directory that is current.
func (s stamp) judgeLog(p *logdir.Partition) election.Evidence {
	switch left, ok := s.Epochs[p.ID().String()]; {
	case !ok || left == lastRecordEpoch(p.Log()):
		return election.Current
	case left > lastRecordEpoch(p.Log()) && lastRecordEpoch(p.Log()) != replica.NoEpoch:
		return election.Lost // and its checkpointed high watermark covers records that were never committed
	}
	return election.Unproven // Kafka or an earlier release may have run in between
}

// of returns what examine has found of a partition. One that has been created or moved since has proved nothing.
func (r *runs) of(id logdir.TopicPartition) election.Evidence {
	if e, ok := r.evidence[id]; ok {
		return e
	}
	return election.Unproven
}

// noteDiscarded has the next begin record that a partition has discarded these leader epochs.
func (r *runs) noteDiscarded(id logdir.TopicPartition, epochs []int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Concat(r.discarded[id.String()], epochs)
	slices.Sort(all)
	r.discarded[id.String()] = slices.Compact(all)
}

// noteTraces tells the next begin whether the directories have a trace of each lost log.
func (r *runs) noteTraces(stored bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.traced = stored
}

// begin starts a new run, after which every earlier copy of the directories is outdated. They are written before the
// metadata, so that a crash in between makes none of them look like such a copy.
func (r *runs) begin(ctx context.Context) error {
	directories := len(r.config.Dirs.Status())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest, r.begun = r.latest+1, true
	number := strconv.FormatInt(r.latest, 10)
	for dir, s := range r.stamps {
		r.write(dir, stamp{Directory: s.Directory, Run: r.latest, Discarded: r.discarded})
	}
	return r.config.Metadata.UpdateConfig(ctx, r.path, func(keys map[string]string, u controller.ConfigUpdate) error {
		keys[latestKey] = number
		stamped := 0
		for _, s := range r.stamps {
			if s.Run == r.latest {
				keys[s.Directory] = number
				stamped++
			}
		}
		// The next start would not miss a directory that is no part of this run, or the logs in it.
		if r.traced && stamped == directories {
			keys[tracedKey] = number
		}
		return u.Store(keys)
	})
}

// end records that the broker confirms no more records. It needs no metadata, which the last nodes of a quorum to stop
// cannot write.
func (r *runs) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.begun {
		return
	}
	r.begun = false
	for _, dir := range r.config.Dirs.Status() {
		s := r.stamps[dir.Path]
		if dir.Err != nil || s.Run != r.latest {
			continue
		}
		s.Ended, s.Epochs = true, map[string]int32{}
		for _, p := range dir.Partitions {
			if epoch := lastRecordEpoch(p.Log()); epoch != replica.NoEpoch {
				s.Epochs[p.ID().String()] = epoch
			}
		}
		r.write(dir.Path, s)
	}
}

// lastRecordEpoch returns NoEpoch for a log that is nil or empty, whose epochs do not outlast a restart.
func lastRecordEpoch(l *log.Log) int32 {
	if l == nil || l.StartOffset() == l.EndOffset() {
		return replica.NoEpoch
	}
	return max(logend.LastEpoch(l), replica.NoEpoch)
}

// read returns the zero stamp for a directory that has none, or none that can be read.
func (r *runs) read(dir string) (s stamp) {
	path := filepath.Join(dir, cluster.RunFile)
	data, err := vfs.ReadFile(r.config.FS, path, maxStampSize)
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err == nil && s.Checksum != 0 && s.Checksum != s.sum() {
		err = errors.New("its checksum is wrong")
	}
	if err == nil {
		return s
	}
	if !errors.Is(err, fs.ErrNotExist) {
		r.config.Logger.Warn("file cannot be read and is replaced", "file", path, "error", err)
	}
	return stamp{}
}

// write only logs a failure: a full disk must not keep the broker from starting, and the old stamp proves nothing.
func (r *runs) write(dir string, s stamp) {
	if err := spare.Use(dir, func() error { return writeStamp(r.config.FS, dir, s) }); err != nil {
		r.config.Logger.Warn("cannot record this run in a log directory; the next start treats it as after a crash",
			"dir", dir, "error", err)
		return
	}
	r.stamps[dir] = s
}

func writeStamp(fsys vfs.FS, dir string, s stamp) error {
	s.Checksum = s.sum()
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := atomicfile.Replace(fsys, filepath.Join(dir, cluster.RunFile), data); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
