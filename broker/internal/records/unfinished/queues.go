package unfinished

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/protocol"
)

const shareType = "share"

// markerBudget limits the batch headers that one survey reads to tell transaction markers from jobs.
const markerBudget = 200

// subscription is a group that reads a topic. A topic that is created again makes another.
type subscription struct {
	topic *replica.Topic
	group string
}

func sortedQueues(keys []subscription) []subscription {
	slices.SortFunc(keys, func(a, b subscription) int {
		return cmp.Or(cmp.Compare(a.topic.Name, b.topic.Name), cmp.Compare(a.group, b.group))
	})
	return slices.Compact(keys)
}

// configuredQueues finds queues by the settings that gregor queue create makes, so their groups need not exist. Such a
// group has a dead-letter topic, and retention waits for the group or for its replays.
func (w *Watcher) configuredQueues() (keys []subscription) {
	if len(w.GroupConfig.WithDeadLetters()) == 0 {
		return nil
	}
	for _, t := range w.Catalog.Unsorted() {
		for _, name := range t.Config().RetentionGroups {
			key := subscription{t, name}
			if rest, ok := strings.CutPrefix(name, protocol.ReplayGroupPrefix); ok {
				topic, group, _ := strings.Cut(rest, ":")
				key = subscription{w.Catalog.ByName(topic), group}
			}
			// The workers of a mirror run at its source.
			if key.topic != nil && key.topic.Config().Mirror == "" && w.deadLetterTopic(key.group) != "" {
				keys = append(keys, key)
			}
		}
	}
	return sortedQueues(keys)
}

func (w *Watcher) deadLetterTopic(group string) string {
	return w.GroupConfig.Share(group).DeadLetterTopic
}

func (w *Watcher) startsAtEarliest(group string) bool {
	return w.GroupConfig.Share(group).Reset.Strategy == config.ResetEarliest
}

// queue is a Queue with what else is needed to judge it.
type queue struct {
	protocol.Queue
	partitions int
	// configured is false for a share group that merely reads the topic.
	configured bool
	// replayable says that a replay commits its position, and so lowers Failed.
	replayable bool
	// replayed says that a replay has committed its position, so the topic has the markers of its transactions.
	replayed  bool
	unchanged time.Duration // see groupState
	// taken says that the group is of another type, so that no worker can join it.
	taken bool

	jobs, letters *span // nil if the offsets are not known
}

// readQueues measures the queues that keep selects. If only is not empty, they are those of that group.
func (w *Watcher) readQueues(
	ctx context.Context, only string, keep func(subscription) bool,
) ([]queue, []relay.Unreachable, error) {
	replies, silent, err := relay.AskAll(ctx, w.Relay.Self(), askQueues, only)
	if err != nil {
		return nil, nil, err
	}
	s := w.newSurvey(replies)
	var queues []queue
	for _, key := range s.keys {
		if (only == "" || key.group == only) && keep(key) {
			queues = append(queues, w.addQueue(s, key))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	w.Meter.Read(ctx, s.readings, peerTimeout/4)
	headers := markerBudget
	for i := range queues {
		q := &queues[i]
		if q.replayed && q.jobs != nil {
			w.discountMarkers(ctx, s, *q.jobs, &headers)
		}
		q.Failed, _ = s.total(q.letters)
		q.Waiting, q.OldestMillis = s.total(q.jobs)
		if q.Waiting == nil {
			continue
		}
		var running int64
		for _, r := range replies {
			running += r.Value.Running[q.Group][q.Topic]
		}
		q.Running, q.Waiting = &running, new(max(*q.Waiting-running, 0))
	}
	return queues, silent, nil
}

// survey collects the offsets of many queues, so that each leader is asked once.
type survey struct {
	keys       []subscription
	configured map[subscription]bool
	groups     map[string]*groupState
	writers    map[string]int // how many queues each dead-letter topic has

	readings []lag.Reading
	finished []int64 // for each reading
}

// span is a range of a survey's readings.
type span struct{ from, to int }

func (w *Watcher) newSurvey(replies []relay.Reply[queueState]) *survey {
	s := &survey{
		keys: w.configuredQueues(), configured: map[subscription]bool{},
		groups: map[string]*groupState{}, writers: map[string]int{},
	}
	for _, key := range s.keys {
		s.configured[key] = true
	}
	for _, r := range replies {
		for _, g := range r.Value.Groups {
			s.groups[g.ID] = &g
			for name := range g.Topics {
				if t := w.Catalog.ByName(name); t != nil && g.Type == shareType {
					s.keys = append(s.keys, subscription{t, g.ID})
				}
			}
		}
	}
	s.keys = sortedQueues(s.keys)
	for _, key := range s.keys {
		s.writers[w.deadLetterTopic(key.group)]++
	}
	return s
}

func (w *Watcher) addQueue(s *survey, key subscription) queue {
	q := queue{partitions: len(key.topic.Partitions()), configured: s.configured[key]}
	q.Queue = protocol.Queue{Topic: key.topic.Name, Group: key.group, DeadLetterTopic: w.deadLetterTopic(key.group)}
	g := s.groups[key.group]
	if q.taken = g != nil && g.Type != "" && g.Type != shareType; g != nil && !q.taken {
		state := g.in(key.topic)
		q.Started, q.Workers, q.unchanged = g.Type != "", &state.Members, g.Unchanged
		q.jobs = s.add(key.topic, state.Positions, w.startsAtEarliest(key.group))
	}
	letters := w.Catalog.ByName(q.DeadLetterTopic)
	if letters == nil {
		return q
	}
	replay := protocol.ReplayGroup(q.Topic, q.Group)
	q.FailedShared = s.writers[letters.Name] > 1
	q.replayable = slices.Contains(letters.Config().RetentionGroups, replay)
	if g := s.groups[replay]; g != nil {
		q.letters, q.replayed = s.add(letters, g.in(letters).Positions, true), g.Type != ""
	} else if !q.replayable {
		q.letters = s.add(letters, nil, true)
	}
	return q
}

// add adds the partitions of a topic. One without an offset counts in full with fromStart, and otherwise not at all.
func (s *survey) add(t *replica.Topic, positions []position, fromStart bool) *span {
	byPartition := make(map[int32]position, len(positions))
	for _, at := range positions {
		if at.Unknown {
			return nil
		}
		if at.Offset >= 0 {
			byPartition[at.Partition] = at
		}
	}
	from := len(s.readings)
	for _, p := range t.Partitions() {
		if at, ok := byPartition[p.Index]; ok || fromStart {
			s.readings = append(s.readings, lag.Reading{Position: lag.Position{Partition: p, Offset: at.Offset}})
			s.finished = append(s.finished, at.Finished)
		}
	}
	return &span{from, len(s.readings)}
}

// discountMarkers keeps transaction markers from counting as jobs. A share group may have finished some of them
// already, so adding the two counts could hide a job.
func (w *Watcher) discountMarkers(ctx context.Context, s *survey, jobs span, headers *int) {
	for i := jobs.from; i < jobs.to; i++ {
		r := &s.readings[i]
		s.finished[i] = max(r.Skips.Finished(r.Offset, s.finished[i]), w.Meter.CountMarkers(ctx, r, headers))
	}
}

// total returns the unfinished records of a span and the age of the oldest. A sum with a part missing is not known.
func (s *survey) total(of *span) (records, oldestMillis *int64) {
	if of == nil {
		return nil, nil
	}
	var sum int64
	for i := of.from; i < of.to; i++ {
		r := &s.readings[i]
		if !r.Known {
			return nil, nil
		}
		unfinished := r.Unfinished(r.Offset, s.finished[i])
		sum += unfinished
		if unfinished > 0 && r.HasAge {
			oldestMillis = new(max(valueOf(oldestMillis), r.Age.Milliseconds()))
		}
	}
	return &sum, oldestMillis
}

func valueOf(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}
