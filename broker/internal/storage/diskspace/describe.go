package diskspace

import (
	"cmp"
	"slices"
	"time"

	"gregor/log/vfs"
)

// rankAfter is how long the list of the largest topics is used, which takes a look at every segment.
const rankAfter = 5 * time.Second

func (d *disk) describeStop(usage vfs.Usage, m marks) {
	if d.level == open {
		d.stop = nil
		return
	}
	stop := &Stop{Usage: usage, ResumeFree: m.resume}
	if d.stop != nil && time.Since(d.ranked) < rankAfter {
		stop.largest = d.stop.largest
	} else {
		stop.largest, d.ranked = d.largestTopics(), time.Now()
	}
	d.stop = stop
}

func (d *disk) logLevel(was level, usage vfs.Usage) {
	logger := d.guard.Logger.With("dirs", d.dirs, "free", bytesText(usage.Free))
	if was == open {
		logger.Error("almost no space left on the disk: produce requests are rejected; "+
			"lower the retention of a topic, delete one, or make the disk larger",
			"resumes_at", bytesText(d.stop.ResumeFree), "largest_topics", d.stop.Largest(everyTopic))
	}
	switch {
	case d.level == open:
		logger.Info("the disk has enough space again: produce requests are accepted")
	case d.level == copyingStopped && d.guard.Settings().InCluster():
		logger.Error("half of the disk's reserve is used: followers on it stop copying, except for internal topics")
	}
}

func (d *disk) largestTopics() []topicSize {
	sizes := make(map[string]int64)
	for _, p := range d.partitions() {
		sizes[p.Topic.Name] += p.Log.Size()
	}
	var all []topicSize
	for name, bytes := range sizes {
		if bytes > 0 {
			all = append(all, topicSize{name, bytes})
		}
	}
	slices.SortFunc(all, func(a, b topicSize) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.name, b.name))
	})
	return slices.Clone(all[:min(len(all), maxRanked)])
}
