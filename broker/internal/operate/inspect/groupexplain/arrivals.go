package groupexplain

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/replication/replica"
)

// SampleInterval is how often [Config.SampleEnds] should be called.
const SampleInterval = 10 * time.Second

// keepTimelines is how long a timeline that nobody adds to is kept, at least.
const keepTimelines = 15 * time.Minute

// Arrivals remembers when this broker saw the ends of partitions grow. The timestamps of records cannot tell that,
// because producers choose them. Each question adds to it, and so does [Config.SampleEnds].
//
// A record that was there at the first look counts as having arrived then. So a restart or a move of the coordinator
// can delay a warning, but cannot cause one. Arrivals is safe for concurrent use.
type Arrivals struct {
	now func() time.Time

	mu                sync.Mutex
	began             time.Time // of the current period
	current, previous map[timelineKey]timeline
}

// timelineKey names the end of a partition or, with a share group, the number of records that it has finished there.
type timelineKey struct {
	topic      [16]byte
	partition  int32
	shareGroup string
	assigned   int64 // if set, the timeline has only the ends since the assignment at this time
}

// flow is what Arrivals knows about a group in one partition. A rate that is not known is nil.
type flow struct {
	waited time.Duration // since the next record to read arrived; in doubt too short, as an alarm needs it
	likely time.Duration // the best guess at that, for the description
	unseen bool          // that record was there at the first look, so it may have waited longer
	// produced and finished are in records per second, over a time that grows with the wait. finished is only for share
	// groups.
	produced, finished *float64
	pace               pace
}

// alarmSpan returns the time over which produced and finished are measured. Half of the wait leaves out the burst that
// a backfill began with, and evens out later ones.
func (f flow) alarmSpan() time.Duration { return min(max(f.waited/2, grouphistory.Window), time.Hour) }

// waitText puts a wait of the next record into words.
func (f flow) waitText(waited time.Duration) string {
	if f.unseen {
		return "at least " + prose.Duration(waited)
	}
	return prose.Duration(waited)
}

// NewArrivals returns an empty memory. now is the wall clock.
func NewArrivals(now func() time.Time) *Arrivals { return &Arrivals{now: now} }

// turn forgets the unused timelines if that is due, and returns the present time. It requires mu.
func (a *Arrivals) turn() int64 {
	if a.current == nil || time.Since(a.began) >= keepTimelines {
		a.began, a.previous, a.current = time.Now(), a.current, make(map[timelineKey]timeline)
	}
	return a.now().UnixMilli()
}

// add requires mu, and so does the use of its result.
func (a *Arrivals) add(p *replica.Partition, shareGroup string, now mark) timeline {
	return a.addTo(timelineKey{topic: p.Topic.ID, partition: p.Index, shareGroup: shareGroup}, now)
}

// sinceAssignment takes the end of a partition, and returns those that it has taken for the same assignment.
func (a *Arrivals) sinceAssignment(p *replica.Partition, assigned, end int64) timeline {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.turn()
	return slices.Clone(a.addTo(timelineKey{topic: p.Topic.ID, partition: p.Index, assigned: assigned}, mark{end, now}))
}

func (a *Arrivals) addTo(k timelineKey, now mark) timeline {
	t, ok := a.current[k]
	if !ok {
		t = a.previous[k]
	}
	t = t.with(now)
	a.current[k] = t
	return t
}

// waits takes the ends of the readings, and returns for how long the next record of each has waited.
func (a *Arrivals) waits(readings []lag.Reading) []time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, waits := a.turn(), make([]time.Duration, len(readings))
	for i, r := range readings {
		if !r.Known {
			continue
		}
		ends := a.add(r.Partition, "", mark{r.End, now})
		if r.Found {
			waits[i] = ends.sincePassing(waitingFrom(r.Offset, r.Start, r.Next))
		}
	}
	return waits
}

// waitingFrom returns the offset whose arrival began a group's wait. That retention deletes it does not end the wait,
// unless it was the only one, which is usually a transaction marker.
func waitingFrom(committed, start, next int64) int64 {
	if committed+1 < start {
		return committed + 1
	}
	return next
}

// addFlow takes the end of a measured partition of a group, and gives the group its flow there.
func (a *Arrivals) addFlow(g *facts, p *groupview.Partition, stored *replica.Partition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	end := mark{*p.End, a.turn()}
	ends := a.add(stored, "", end)
	var f flow
	if p.Next != nil && isBehind(p) {
		from := waitingFrom(*p.Offset, *p.Start, *p.Next)
		f.waited, f.likely = ends.sincePassing(from), ends.likelyWait(from, p.Millis)
		f.unseen = *p.Next < ends[0].offset
	}
	f.produced = rate(ends.before(f.alarmSpan()), end, p.Skips)
	if g.view.Type == shareType && p.Records != nil {
		done := mark{*p.End - *p.Records, end.at}
		finished := a.add(stored, g.view.ID, done)
		f.finished = rate(finished.before(f.alarmSpan()), done, p.Skips)
		f.pace = measurePace(finished.before(paceSpan), done, ends, p.Skips)
	} else if from, to, ok := g.paceWindow(p, f.likely); ok {
		f.pace = measurePace(from, to, ends, p.Skips)
	}
	g.flows[key(p)] = f
}

// SampleEnds notes the ends of the partitions that this broker's groups are reading. Without it, the first question
// about a group could not tell how fast its records arrive.
func (c Config) SampleEnds(ctx context.Context) {
	var readings []lag.Reading
	seen, now := make(map[group.Partition]bool), c.Arrivals.now()
	c.Groups.ViewAll(func(v groupcoord.View) {
		hasMembers := v.Summary().Members > 0
		for at, commit := range v.Commits {
			if seen[at] || (!hasMembers && now.Sub(time.UnixMilli(commit.At)) > keepTimelines) {
				continue
			}
			seen[at] = true
			if p := c.partition(at); p != nil {
				readings = append(readings, lag.Reading{Position: lag.Position{Partition: p, Offset: -1}})
			}
		}
	})
	if len(readings) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	c.Source.Meter().Read(ctx, readings, 0)
	c.Arrivals.waits(readings)
}

// addFlows tells the groups when their records arrived.
func (c Config) addFlows(ctx context.Context, caller relay.Caller, groups ...*facts) {
	for _, f := range groups {
		f.flows = make(map[group.Partition]flow, len(f.view.Partitions))
		for i := range f.view.Partitions {
			p := &f.view.Partitions[i]
			if stored := c.partition(key(p)); stored != nil && p.End != nil {
				c.Arrivals.addFlow(f, p, stored)
			}
		}
		c.addUncommitted(ctx, caller, f)
	}
	c.measureFurther(ctx, groups)
}
