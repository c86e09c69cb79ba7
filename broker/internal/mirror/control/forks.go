package control

import (
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/log"
)

// readHistories returns what the source tells of the topics' own mirrors. A topic that it does not describe is left out.
func readHistories(ctx context.Context, source *remote.Client, names []string) (map[string]link.History, error) {
	settings, err := source.Settings(ctx, names, []string{topickey.Mirror, topickey.MirrorForks})
	histories := make(map[string]link.History, len(settings))
	for name, s := range settings {
		if s.Err == nil {
			histories[name] = link.History{Mirror: s.Values[topickey.Mirror] != "", Forks: s.Values[topickey.MirrorForks]}
		}
	}
	return histories, err
}

// watchForks warns of producers that still write to the source of a promoted topic.
func (r *round) watchForks(ctx context.Context) {
	promoted, watched := inState(r.topics(), mirrorapi.Promoted), map[string]remote.Topic{}
	for _, t := range promoted {
		id := sourceID(t.record.Stop)
		if there, ok := r.listing[t.name]; ok && !t.record.Reversed && !recreated(id, there.ID) {
			watched[t.name] = there
		}
	}
	ends, _ := r.client.Ends(ctx, watched) // what the other brokers tell still counts
	leftBehind := func(t topic) int64 { return rules.LeftBehind(t.record.Stop, ends[t.name]) }
	passed := slices.DeleteFunc(promoted, func(t topic) bool { return leftBehind(t) == 0 })
	histories, err := readHistories(ctx, r.client, namesOf(passed))
	if err != nil {
		return // the next round tells whether these records came from here
	}
	var warnings []string
	var reversed []topic
	targets := deliveryTargets(r.topics())
	for _, t := range passed {
		// A copy-back may have begun since the topics were read.
		if r.stored().records[t.name].Reversed || adoptedSince(t.record.Stop, histories[t.name]) {
			delete(ends, t.name)
			reversed = append(reversed, t)
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the source has %s of topic %s above the fork, missing here; %s",
			prose.Count(leftBehind(t), "offset"), t.name, r.leftBehindAdvice(t, targets[t.name])))
	}
	_ = r.storeReversed(ctx, reversed) // after an error, the next round tries again
	_ = r.note(aboutForks, nil, warnings...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.afterStop = ends
}

func (r *round) leftBehindAdvice(t topic, deliveryTarget bool) string {
	const advice = "move the producer that was left behind, and produce its records here again"
	switch _, hasReplays := r.deadLettersOf(t.name); {
	case hasReplays || t.local.Config().AcceptsDeadLetters:
		return "stop the queue's workers and replays there, and do not produce these records here, where that work is done again"
	case t.name == systemtopic.Schemas:
		return "move the registry's clients, and import those schemas here with their ids"
	case deliveryTarget:
		return advice + ", but not those with the header gregor-original-timestamp, which both clusters deliver"
	}
	return advice
}

// adoptedSince reports whether the source has made a mirror of its topic after the stop here, as on the way back.
func adoptedSince(stop *link.Stop, there link.History) bool {
	for n, fork := range log.ParseForks(there.Forks) {
		var here int64
		if n < len(stop.Forks) {
			here = stop.Forks[n]
		}
		if fork.Offset > here && there.Forks != stop.SourceForks {
			return true
		}
	}
	return there.Mirror
}

// beginReturn is asked by copy-back, once it has found that the source has no records of its own above the forks.
func (m *Manager) beginReturn(ctx context.Context, req api.Request, s mirrorapi.Selection) (none mirrorapi.Result, _ error) {
	w, err := m.find(ctx, s)
	if err != nil {
		return none, err
	}
	topics, err := w.selected(s.Topics)
	if err != nil {
		return none, err
	}
	topics = inState(topics, mirrorapi.Promoted)
	err = w.storeReversed(ctx, topics)
	m.audit(req, "mirror copy-back begun", err, "link", w.name, "topics", listed(namesOf(topics)))
	w.sourceDue.send()
	return mirrorapi.Result{Link: w.name, Topics: namesOf(topics)}, err
}

func (w *worker) storeReversed(ctx context.Context, topics []topic) error {
	return w.editRecords(ctx, topics, func(_ topic, record *link.Record) { record.Reversed = true })
}

// editRecords stores what edit changes in the records of those topics that are still as they were.
func (w *worker) editRecords(ctx context.Context, topics []topic, edit func(topic, *link.Record)) error {
	if len(topics) == 0 {
		return nil
	}
	return w.change(ctx, func(ctx context.Context) error {
		records := map[string]*link.Record{}
		for _, t := range topics {
			record := w.stored().records[t.name]
			edit(t, &record)
			if record != w.stored().records[t.name] && w.unchanged(t) {
				records[t.name] = &record
			}
		}
		return w.storeRecords(ctx, records)
	})
}
