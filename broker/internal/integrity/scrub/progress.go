package scrub

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"slices"
	"time"

	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	// progressFile is in the first log directory. It is a hint: without it, a pass begins again.
	progressFile     = "gregor-scrub.json"
	maxProgressBytes = 1 << 20
	maxStoredDamage  = 1000
)

// progress is the content of progressFile.
type progress struct {
	Started  time.Time `json:"started,omitzero"`  // of the latest pass
	Finished time.Time `json:"finished,omitzero"` // of the latest pass that has ended
	At       *place    `json:"at,omitempty"`      // where the latest pass continues; nil if it has ended
	// Damaged has an offset in each segment that is known to be damaged, so that a restart does not hide it.
	Damaged []place `json:"damaged,omitempty"`
	// Remote has the partitions whose objects are damaged, or could not be checked.
	Remote []place `json:"remote,omitempty"`
}

// place is an offset of a partition.
type place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// untilDue returns how long it is until a pass is to begin or continue.
func (p *progress) untilDue(now time.Time, interval time.Duration) time.Duration {
	if p.At != nil || p.Started.After(now) { // the clock was set back
		return 0
	}
	return max(interval-now.Sub(p.Started), 0)
}

// startOf returns the offset at which a pass that continues at this place begins a partition, unless it has passed it.
func (at place) startOf(topic string, partition int32) (offset int64, wanted bool) {
	order := cmp.Or(cmp.Compare(topic, at.Topic), cmp.Compare(partition, at.Partition))
	if order == 0 {
		return at.Offset, true
	}
	return 0, order > 0
}

func (s *Scrubber) progressPath() string {
	return filepath.Join(s.config.Settings().LogDirs[0], progressFile)
}

func (s *Scrubber) loadProgress() {
	var stored progress
	data, err := vfs.ReadFile(s.config.FS, s.progressPath(), maxProgressBytes)
	if err != nil || json.Unmarshal(data, &stored) != nil {
		return
	}
	if !stored.Finished.IsZero() {
		s.finishedMs.Store(stored.Finished.UnixMilli())
	}
	s.mu.Lock()
	for _, at := range stored.Remote {
		s.remote[logdir.TopicPartition{Topic: at.Topic, Partition: at.Partition}] = remoteState{}
	}
	stored.Remote = nil
	s.progress = stored
	s.mu.Unlock()
	s.damageChanged.Wake()
}

// saveProgress syncs nothing, because a file that a power cut has torn is ignored.
func (s *Scrubber) saveProgress() {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	stored := s.progress
	stored.Damaged = slices.Clone(stored.Damaged) // those that have not been checked since the start
	for _, d := range s.damaged {
		stored.Damaged = append(stored.Damaged, place{d.partition.Topic, d.partition.Partition, d.offset()})
	}
	for id := range s.remote {
		stored.Remote = append(stored.Remote, place{Topic: id.Topic, Partition: id.Partition})
	}
	s.mu.Unlock()
	stored.Remote = stored.Remote[:min(len(stored.Remote), maxStoredDamage)]
	stored.Damaged = stored.Damaged[:min(len(stored.Damaged), maxStoredDamage)]
	if err := writeProgress(s.config.FS, s.progressPath(), stored); err != nil {
		s.warn("the progress of scrubbing cannot be saved, so a restart repeats some of it", "error", err)
	}
}

func writeProgress(fsys vfs.FS, path string, p progress) error {
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return atomicfile.ReplaceHint(fsys, path, data)
}
