package control

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/log"
)

// topic is a local topic of a link, as it was at one moment.
type topic struct {
	link.Topic
	name   string
	local  *replica.Topic
	record link.Record

	// These are for move to store.
	committed link.Producers // with Stopping
	forks     log.Forks      // with Promoted
}

// topic reports false if the link has no local topic of that name.
func (w *worker) topic(name string) (topic, bool) {
	t := topic{name: name, local: w.Catalog.ByName(name)}
	if t.local == nil {
		return t, false
	}
	state, isMirror := link.ParseTopic(t.local.Config().Mirror)
	t.Topic, t.record = state, w.stored().records[name] // in this order, because the record is written first
	if stop := t.record.Stop; !isMirror && stop != nil && stop.TopicID == controller.FormatID(t.local.ID) {
		t.Link, t.State = w.name, mirrorapi.Promoted
	}
	return t, t.Link == w.name
}

// topics returns the topics of the link by name.
func (w *worker) topics() (all []topic) {
	for _, name := range slices.Sorted(maps.Keys(w.stored().records)) {
		if t, ok := w.topic(name); ok {
			all = append(all, t)
		}
	}
	return all
}

// unchanged reports whether a topic is still as it was when something was decided about it.
func (w *worker) unchanged(t topic) bool {
	now, ok := w.topic(t.name)
	return ok && now.local == t.local && now.Topic == t.Topic
}

func inState(topics []topic, states ...mirrorapi.State) []topic {
	return slices.DeleteFunc(slices.Clone(topics), func(t topic) bool { return !slices.Contains(states, t.State) })
}

// unpromoted returns the topics that are still mirrors.
func unpromoted(topics []topic) []topic {
	return inState(topics, mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed, mirrorapi.Stopping)
}

func namesOf(topics []topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.name
	}
	return names
}

// move gives another state to those topics that can take it and have not changed meanwhile. It first stores
// the records that the caller has changed. The caller holds changing.
func (w *worker) move(ctx context.Context, topics []topic, to mirrorapi.State) error {
	moving, records := map[string]topic{}, map[string]*link.Record{}
	for _, t := range topics {
		if _, ok := rules.Next(t.Topic, to); ok && w.unchanged(t) {
			before := w.stored().records[t.name]
			moving[t.name], t.record.Skipped = t, before.Skipped
			t.record.History = before.History
			t.record.Point = before.Point // a leader that is elected before the promotion still needs it
			if t.record != before {
				records[t.name] = &t.record
			}
		}
	}
	if err := w.storeRecords(ctx, records); err != nil || len(moving) == 0 {
		return err
	}
	storesForks := false
	if to == mirrorapi.Stopping {
		older, err := w.brokersWithout(ctx, link.ForksCapability)
		if err != nil {
			return err
		}
		storesForks = len(older) == 0
	}
	names := slices.Sorted(maps.Keys(moving))
	if err := w.wrote(w.Topics.ConfigureMirrors(ctx, names, func(name string, keys map[string]string) {
		if state, _ := link.ParseTopic(keys[topickey.Mirror]); state == moving[name].Topic {
			next, _ := rules.Next(state, to)
			next.StoresForks = storesForks
			next.Committed = moving[name].committed
			next.Store(keys)
			if to == mirrorapi.Promoted && state.StoresForks {
				keys[topickey.MirrorForks] = moving[name].forks.String()
			}
			if invariants.Enabled {
				moving[name].assertMoved(to, keys)
			}
		}
	})); err != nil {
		return err
	}
	for _, name := range names {
		if to == mirrorapi.Failed {
			w.logger.Error("mirror topic failed", "topic", name, "reason", moving[name].record.Failure)
		} else {
			w.logger.Info("mirror topic changed its state", "topic", name, "state", to)
		}
	}
	w.leadersDue.send()
	return nil
}

// fail stores as failed the topics for which why returns a reason.
func (w *worker) fail(ctx context.Context, topics []topic, why func(topic) string) error {
	var failed []topic
	for _, t := range inState(topics, mirrorapi.Mirroring) {
		if t.record.Failure = why(t); t.record.Failure != "" {
			failed = append(failed, t)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return w.change(ctx, func(ctx context.Context) error { return w.move(ctx, failed, mirrorapi.Failed) })
}

// followLeaders stores failures and finishes stops. It never waits for the source. Producers wait for a stop, so the
// leaders are asked often just after a change.
func (w *worker) followLeaders() {
	const firstPause = 10 * time.Millisecond
	for pause := firstPause; w.life.Err() == nil; pause = min(pause+pause/4, w.Interval/5) {
		if w.leadersDue.wait(w.life, pause) {
			pause = firstPause
		}
		end := w.jobs[aboutStates].Begin()
		_ = w.note(aboutStates, w.applyReports(w.life))
		end()
	}
}

func (w *worker) applyReports(ctx context.Context) error {
	if err := w.refresh(ctx); err != nil {
		return err
	}
	topics := inState(w.topics(), mirrorapi.Mirroring, mirrorapi.Stopping)
	reports := w.gather(ctx, topics, true)
	if err := w.storeSkipped(ctx, topics, reports); err != nil {
		return err
	}
	if err := w.raiseEpochs(ctx, topics, reports); err != nil {
		return err
	}
	var stopped []topic
	partitions := 0 // limited, so that their forks fit into one write
	for _, t := range inState(topics, mirrorapi.Stopping) {
		if stop := reports[t.name].Stop(); stop != nil && partitions < maxTopicPartitions {
			stop.TopicID, stop.SourceID = controller.FormatID(t.local.ID), controller.FormatID(t.SourceID)
			stop.SourceForks = t.record.History.Forks
			if t.record.CaughtUp {
				stop.LagMs = 0
				for n, lag := range stop.Lags {
					stop.Lags[n] = max(lag, 0)
				}
			}
			t.record = link.Record{Stop: stop}
			t.forks = reports[t.name].Forks()
			partitions += len(t.forks)
			stopped = append(stopped, t)
		}
	}
	if len(stopped) > 0 {
		err := w.change(ctx, func(ctx context.Context) error { return w.move(ctx, stopped, mirrorapi.Promoted) })
		if err != nil {
			return err
		}
	}
	return w.fail(ctx, topics, func(t topic) string { return reports[t.name].Failure() })
}

// raiseEpochs lets the stops go on whose leaders have cut their logs. Under the next epoch, the followers cut theirs.
func (w *worker) raiseEpochs(ctx context.Context, topics []topic, reports map[string]rules.Reports) error {
	cut := slices.DeleteFunc(slices.Clone(topics), func(t topic) bool {
		_, waits := reports[t.name].CutEpoch()
		return !waits
	})
	return controller.InParallel(len(cut), func(i int) error {
		epoch, _ := reports[cut[i].name].CutEpoch()
		defer w.leadersDue.send()
		return w.Topics.RaiseEpochs(ctx, cut[i].local, epoch+1)
	})
}

// storeSkipped keeps a loss known after the leaders that have seen it are gone.
func (w *worker) storeSkipped(ctx context.Context, topics []topic, reports map[string]rules.Reports) error {
	grown := slices.DeleteFunc(slices.Clone(topics), func(t topic) bool {
		return reports[t.name].Skipped() <= w.stored().records[t.name].Skipped
	})
	return w.editRecords(ctx, grown, func(t topic, record *link.Record) {
		record.Skipped = max(record.Skipped, reports[t.name].Skipped())
	})
}

// skipWarnings names the topics that lack records below their end.
func (w *worker) skipWarnings(topics []topic) (warnings []string) {
	for _, t := range topics {
		if n := w.stored().records[t.name].Skipped; n > 0 {
			warnings = append(warnings, "topic "+t.name+" lacks at least "+prose.Count(n, "offset")+
				" that the source deleted before the copy reached them")
		}
	}
	return firstFew(warnings)
}
