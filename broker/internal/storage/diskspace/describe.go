package diskspace

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/log/vfs"
)

// rankAfter is how long the list of the largest topics is used, which takes a look at every segment.
const rankAfter = 5 * time.Second

func (d *disk) describeStop(usage vfs.Usage, m marks) {
	a := &d.account
	if a.level == open {
		d.stop = nil
		return
	}
	stop := &Stop{Usage: usage, ResumeFree: m.resume, borrowed: a.lent > 0 && usage.Free-a.firm+a.lent >= m.resume}
	stop.Free = max(usage.Free-a.firm, 0) // a loan counts as written
	deleted := a.held + a.settling
	stop.removing = deleted > 0 && usage.Free+max(d.overhang.bytes, 0)+deleted >= m.resume
	if d.stop != nil && time.Since(d.ranked) < rankAfter {
		stop.logs = d.stop.logs
	} else {
		stop.logs, d.ranked = d.sizeLogs(), time.Now()
	}
	stop.logs.passing = a.passing() + a.firm
	d.stop = stop
}

func (d *disk) logLevel(was level, usage vfs.Usage) {
	if d.stop != nil {
		usage = d.stop.Usage
	}
	logger := d.guard.Logger.With("dirs", d.dirs, "free", bytesText(usage.Free))
	if was == open {
		logger.Error("almost no space left on the disk: produce requests are rejected; "+d.stop.Use(everyTopic).Fix(),
			"resumes_at", bytesText(d.stop.ResumeFree), "largest_topics", d.stop.Largest(everyTopic))
	}
	switch {
	case d.account.level == open:
		logger.Info("the disk has enough space again: produce requests are accepted")
	case d.account.level == copyingStopped && d.guard.Settings().InCluster():
		logger.Error("half of the disk's reserve is used: followers on it stop copying, except for internal topics")
	}
}

func (d *disk) sizeLogs() (logs logSizes) {
	topics := make(map[string]topicSize)
	for _, p := range d.partitions() {
		conf := p.Topic.Config()
		t := topics[p.Topic.Name]
		t.name, t.internal = p.Topic.Name, p.Topic.Internal
		t.trimmable = conf.CleanupPolicy.Delete && conf.Mirror == ""
		_, closed := p.Log.SizeBelow(p.Log.EndOffset())
		t.closed += closed
		t.bytes += p.Log.Size()
		logs.all += preallocated(p)
		topics[t.name] = t
	}
	var all []topicSize
	for _, t := range topics {
		logs.all += t.bytes
		if !t.internal {
			logs.deletable += t.bytes
		}
		if t.bytes > 0 {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b topicSize) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.name, b.name))
	})
	logs.largest = slices.Clone(all[:min(len(all), maxRanked)])
	return logs
}

// preallocated returns the most that the active segment of p may take beyond its size.
func preallocated(p *replica.Partition) int64 {
	conf := p.Topic.Config()
	if !conf.Preallocate {
		return 0
	}
	return max(int64(conf.SegmentBytes)-p.Log.SegmentAt(p.Log.EndOffset()).Size(), 0)
}

// OtherBytes returns how much of the file system of a log directory, which has the given usage, is not used by logs.
func (g *Guard) OtherBytes(dir string, usage vfs.Usage) int64 {
	if g == nil || g.byDir[filepath.Clean(dir)] == nil {
		return 0
	}
	d := g.byDir[filepath.Clean(dir)]
	return d.sizeOf(d.partitions()).other(usage)
}

// sizeOf returns what the partitions of d and the passing use take.
func (d *disk) sizeOf(partitions []*replica.Partition) logSizes {
	d.mu.Lock()
	logs := logSizes{passing: d.account.passing()}
	d.mu.Unlock()
	for _, p := range partitions {
		logs.all += p.Log.Size() + preallocated(p)
	}
	return logs
}
