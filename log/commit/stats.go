package commit

import (
	"sync/atomic"
	"time"

	"gregor/log/diskturn"
	"gregor/log/internal/commitlog"
)

// Stats counts since New.
type Stats struct {
	Rounds  uint64 // times that dirty sources were taken together
	Sources uint64 // sources in all rounds; Sources/Rounds is how well syncs are shared
	Files   uint64 // files in all rounds
	Avoided uint64 // always 0
	File    Kind   // fdatasync calls, and synced writes to a commit log
	All     Kind   // always 0: no round uses syncfs
	// CommitLog is filled in by the log directories. Each of its writes also counts as a round with one file.
	CommitLog CommitLogStats
}

// CommitLogStats describes the commit logs of log directories.
type CommitLogStats struct {
	Writes, Bytes uint64
	// Bypassed counts appends that had to sync their own segment, because the commit log was missing or full.
	Bypassed uint64
	// Size is that of the files, and Used the part that is not free, in bytes.
	Size, Used int64
}

func (s CommitLogStats) plus(o CommitLogStats) CommitLogStats {
	return CommitLogStats{Writes: s.Writes + o.Writes, Bytes: s.Bytes + o.Bytes, Bypassed: s.Bypassed + o.Bypassed,
		Size: s.Size + o.Size, Used: s.Used + o.Used}
}

// Kind counts one kind of sync.
type Kind struct {
	Count  uint64
	Errors uint64
	Total  time.Duration
	Max    time.Duration
}

// Plus adds what another committer counted.
func (s Stats) Plus(o Stats) Stats {
	return Stats{Rounds: s.Rounds + o.Rounds, Sources: s.Sources + o.Sources, Files: s.Files + o.Files, Avoided: s.Avoided + o.Avoided,
		File: s.File.plus(o.File), All: s.All.plus(o.All), CommitLog: s.CommitLog.plus(o.CommitLog)}
}

func (k Kind) plus(o Kind) Kind {
	return Kind{Count: k.Count + o.Count, Errors: k.Errors + o.Errors, Total: k.Total + o.Total, Max: max(k.Max, o.Max)}
}

// counters are the atomics behind Stats.
type counters struct {
	rounds, sources, files atomic.Uint64
	file                   kindCounters
}

type kindCounters struct {
	count, errors, nanos, max atomic.Uint64
	observer                  atomic.Pointer[func(time.Duration)]
}

func (k *kindCounters) record(took time.Duration, err error) {
	n := uint64(max(took, 0))
	if observe := k.observer.Load(); observe != nil {
		(*observe)(took)
	}
	k.nanos.Add(n)
	k.count.Add(1)
	if err != nil {
		k.errors.Add(1)
	}
	for {
		old := k.max.Load()
		if n <= old || k.max.CompareAndSwap(old, n) {
			return
		}
	}
}

func (k *kindCounters) kind() Kind {
	return Kind{
		Count: k.count.Load(), Errors: k.errors.Load(),
		Total: time.Duration(k.nanos.Load()), Max: time.Duration(k.max.Load()),
	}
}

// Stats returns the counters; each is exact, together they may be a round apart.
func (c *Committer) Stats() Stats {
	return Stats{
		Rounds: c.stats.rounds.Load(), Sources: c.stats.sources.Load(), Files: c.stats.files.Load(),
		File: c.stats.file.kind(),
	}
}

// Observe passes the duration of every later sync to file, which must not be nil and must not block. It may be called
// concurrently. The second function is never called.
func (c *Committer) Observe(file, _ func(time.Duration)) { c.stats.file.observer.Store(&file) }

// CountWrite counts a write to a commit log on the committer's file system as a round that clients waited for.
func (c *Committer) CountWrite(w commitlog.Write) {
	c.stats.rounds.Add(1)
	c.stats.sources.Add(uint64(w.Partitions))
	c.stats.files.Add(1)
	c.stats.file.record(w.Took, w.Err)
	c.pacer.disk.Awaited(diskturn.Frame, int64(w.Bytes), w.Took)
}
