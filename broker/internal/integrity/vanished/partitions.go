package vanished

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

// partitionsPerCheck bounds the work for partitions that nobody writes to.
const partitionsPerCheck = 64

// partitionChecker is the state of the goroutine that checks the partitions.
type partitionChecker struct {
	*Watcher
	due      []logdir.TopicPartition // the rest of the current pass
	failures uint64                  // Config.LogFailures at the last search for vanished logs
}

func (c *partitionChecker) check() {
	c.checkNext()
	vanished := slices.Clone(c.vanishedLogs) // only this goroutine writes it
	if failures := c.config.LogFailures(); failures != c.failures {
		c.failures = failures
		vanished = c.findVanished()
	}
	vanished = slices.DeleteFunc(vanished, func(p *logdir.Partition) bool { return !c.needsRepair(p) })
	c.mu.Lock()
	c.vanishedLogs = vanished
	c.mu.Unlock()
	for _, p := range vanished {
		c.requestRebuild(p)
	}
}

func (c *partitionChecker) checkNext() {
	if len(c.due) == 0 {
		for _, p := range c.config.Dirs.Partitions() {
			c.due = append(c.due, p.ID())
		}
	}
	n := min(len(c.due), partitionsPerCheck)
	for _, id := range c.due[:n] {
		if p, ok := c.config.Dirs.Get(id); ok && p.Log() != nil {
			p.Log().CheckFiles()
		}
	}
	c.due = c.due[n:]
}

// findVanished returns the partitions whose logs have gone offline because a file is gone.
func (c *partitionChecker) findVanished() []*logdir.Partition {
	vanished := slices.DeleteFunc(c.config.Dirs.Partitions(), func(p *logdir.Partition) bool {
		return p.Log() == nil || !osfile.Vanished(p.Log().Err())
	})
	if len(vanished) > 0 {
		c.checkDirs() // a log may be the first to notice that its whole log directory is gone
		// The next start learns from the checkpoints which offsets are missing, and a stop with an offline log writes
		// none.
		_ = c.config.Dirs.Checkpoint() // fails in a fenced directory
	}
	return vanished
}

// needsRepair reports whether a vanished log is still that of its partition, in a log directory that can be used.
func (c *partitionChecker) needsRepair(p *logdir.Partition) bool {
	current, found := c.config.Dirs.Get(p.ID())
	c.mu.Lock()
	defer c.mu.Unlock()
	return found && current.Log() == p.Log() && c.fenced[filepath.Dir(p.Dir())] == nil
}

func (c *partitionChecker) requestRebuild(stored *logdir.Partition) {
	t := c.config.Catalog.ByName(stored.ID().Topic)
	if t == nil || c.Rebuild == nil {
		return
	}
	if p := t.Partition(stored.ID().Partition); p != nil && p.Leadership().Replicated() {
		c.Rebuild(p, stored.Log().Err())
	}
}

// logsProblem leaves the broker ready, as any offline partition does.
func (w *Watcher) logsProblem(vanished []*logdir.Partition) problem.Problem {
	fix := "stop the broker, put the files back and start it, or delete the topic"
	if w.Rebuild != nil {
		fix = "they are copied from other in-sync replicas; if there are none, " + fix
	}
	return problem.Problem{
		Kind: problem.FilesVanished, Subject: problem.Broker(w.config.NodeID),
		Cause: fmt.Sprintf("broker %d has lost files of partitions (partitions: %d, first: %s): %v",
			w.config.NodeID, len(vanished), vanished[0].ID(), vanished[0].Log().Err()),
		Fix: fix,
	}
}
