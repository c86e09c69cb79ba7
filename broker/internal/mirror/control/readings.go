package control

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol/mirrorapi"
)

const (
	// maxBarrierWait is how long a round waits for the records of its own reading. It spares a busy link a round's delay.
	maxBarrierWait = 500 * time.Millisecond
	// quietBarrier is how long a reading may wait before the status says so.
	quietBarrier = time.Minute
)

// reading is one kind of progress as the source had it at one time.
type reading[K comparable, V any] struct {
	rules.Barrier
	values map[K]V
	began  time.Time // zero if a part of it could not be read
	topics []topic
}

// readings holds progress back until the records that it rests on are here. Those are in other partitions: the output
// of a pipeline, dead letters, delivered records and replayed jobs. The zero value is ready to use.
type readings[K comparable, V any] struct {
	passed       reading[K, V]
	waiting      *reading[K, V] // is not replaced by newer ones, or a copy that always lags would never pass any
	waitingSince time.Time
}

// advance takes what the round has just read, and returns the newest reading that may count, which can be empty. In the
// final round, anything but the new one is an error.
func (h *readings[K, V]) advance(
	ctx context.Context, r *round, topics []topic, values map[K]V, began time.Time,
) (reading[K, V], error) {
	changed := func(t topic) bool { return !r.unchanged(t) }
	if r.final || slices.ContainsFunc(h.passed.topics, changed) ||
		h.waiting != nil && slices.ContainsFunc(h.waiting.topics, changed) {
		*h = readings[K, V]{}
	}
	if len(values) == 0 || reflect.DeepEqual(values, h.passed.values) {
		h.passed.values, h.passed.began = values, began
		h.waiting = nil
		return h.passed, nil
	}
	var marked func(topic string) bool
	if h.waiting != nil {
		marked = r.readMarkers(ctx)
	}
	ends, err := r.endsAfterReading(ctx, topics)
	if err != nil {
		return h.passed, err
	}
	if h.waiting != nil {
		h.waiting.Observe(ends, marked)
		if name := h.waiting.Lacking(r.gather(ctx, h.waiting.topics, false)); name != "" {
			if time.Since(h.waitingSince) > quietBarrier {
				r.notice("the copy of " + r.kind.Noun() + " waits for the records of topic " + name)
			}
			return h.passed, nil
		}
		h.passed = *h.waiting
	}
	h.waiting = &reading[K, V]{rules.Barrier{Ends: ends}, values, began, topics}
	h.waitingSince = time.Now()
	switch name := r.awaitBarrier(ctx, &h.waiting.Barrier, topics); {
	case name == "":
		h.passed = *h.waiting
		h.waiting = nil
	case r.final:
		h.waiting = nil // its barrier may lack topics of the link
		return h.passed, fmt.Errorf("topic %s has new records to copy", name)
	}
	return h.passed, nil
}

// readCommits asks once in a round, which covers the readings of all earlier rounds.
func (r *round) readCommits(ctx context.Context) {
	if r.committing == nil {
		r.committing, r.commitsErr = r.client.Committing(ctx)
	}
}

// readMarkers finds the topics that have the markers of all decided commits. It has to assume those of the commits that
// the source does not show; see nameUnseenCommits.
func (r *round) readMarkers(ctx context.Context) func(topic string) bool {
	r.readCommits(ctx)
	committing, err := r.committing, r.commitsErr
	if errors.Is(err, peers.ErrUnsupported) {
		committing, err = r.client.ListCommitting(ctx)
	}
	return func(topic string) bool { return err == nil && !committing[topic] && !r.committing[topic] }
}

func (r *round) nameUnseenCommits(ctx context.Context) {
	gap := inventory.Gap{
		Kind: r.kind, Level: inventory.Risk,
		What: "the source may not show unfinished commits, so a transaction's offsets may be here although the failover " +
			"aborts its output, and its group then skips that input",
		Fix: "if aborted transactions are listed, check their groups and rewind them",
	}
	r.readCommits(ctx)
	if errors.Is(r.commitsErr, peers.ErrUnsupported) || r.commitsErr != nil && slices.Contains(r.previous, gap) {
		r.lacks(gap)
	}
}

// endsAfterReading lists the topics again, because a new topic or partition may have the records that matter.
func (r *round) endsAfterReading(ctx context.Context, topics []topic) (map[string][]int64, error) {
	listing, err := r.client.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	for name := range listing {
		if _, known := r.listing[name]; !known && r.definition.matchTopic(name) {
			return nil, errors.New("the source has just got a new topic")
		}
	}
	copied := map[string]remote.Topic{}
	for _, t := range topics {
		there, exists := listing[t.name]
		if !exists || recreated(t.SourceID, there.ID) {
			there = remote.Topic{Leaders: slices.Repeat([]int32{-1}, len(t.local.Partitions()))}
		}
		copied[t.name] = there
	}
	ends, _ := r.client.Ends(ctx, copied) // a later round fills in those that are missing
	return ends, nil
}

// awaitBarrier returns a topic that has not passed the barrier after a moment, or "".
func (r *round) awaitBarrier(ctx context.Context, b *rules.Barrier, topics []topic) string {
	for pause := 5 * time.Millisecond; ; pause *= 4 {
		name := b.Lacking(r.gather(ctx, topics, false))
		if name == "" || pause > min(maxBarrierWait, r.Interval/2) || backoff.Sleep(ctx, pause) != nil {
			return name
		}
	}
}

// includes reports whether the round copies a topic.
func (c *comparison) includes(name string) bool {
	_, found := slices.BinarySearch(c.names, name)
	return found
}

func (w *worker) isMirroring(name string) bool { return w.manager.isMirroring(w.name, name) }

// checkOutput reports whether progress in the input topic may be copied, given that it rests on records of the output.
// It may not if the link should have those and does not fetch them, because no barrier covers them then.
func (r *round) checkOutput(input, output string) bool {
	t, ours := r.topic(output)
	_, atSource := r.listing[output]
	if ours && t.State == mirrorapi.Mirroring || !ours && !(atSource && r.definition.matchTopic(output)) {
		return true
	}
	r.lacks(inventory.Gap{
		Level: inventory.Differs, Name: input, Topic: input,
		What: "topic " + output + " is not being copied, so work would be done again in these topics, which write to it",
	})
	return false
}

// moveTogether refuses a promotion of only one of two topics. The cluster that keeps the input would go on writing to
// its own copy of the output.
func (r *round) moveTogether(a, b string) {
	if r.includes(b) {
		a, b = b, a
	}
	if r.final && r.includes(a) && !r.includes(b) && r.isMirroring(b) {
		r.lacks(inventory.Gap{
			Level: inventory.Missing, Name: b, Topic: a,
			What: "these topics belong to the same queue or delayed delivery", Fix: "name them too",
		})
	}
}
