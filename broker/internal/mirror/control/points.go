package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// Leaders hold copied commits back until a point has released them: a moment of the source up to which all topics of
// the link are copied. See docs/design/mirror.md.

const (
	// pointInterval is the usual time between two points. It is longer for a link with many partitions or a slow source.
	pointInterval = 500 * time.Millisecond
	// pointRestFactor is how much longer the link rests than it has worked on a point.
	pointRestFactor = 4
)

// moment is a point that the copy has yet to reach.
type moment struct {
	progress.Moment
	later  map[string][]int64 // see link.Point.Later
	topics []topic
	// checked is when the source was last seen to have these ends.
	checked time.Time
	// unreadable is why that check has failed. No other moment can then be read either, so a pause would not help.
	unreadable error
}

// pointKeeper is the state of worker.followCommits.
type pointKeeper struct {
	*worker
	waiting *moment // is not replaced by newer ones, or a copy that always lags would never reach any
}

// followCommits takes points while a leader holds commits back, so a link without transactions takes none.
func (w *worker) followCommits() {
	k := &pointKeeper{worker: w}
	var stuckSince time.Time
	for rest := time.Duration(0); backoff.Sleep(w.life, max(rest, min(w.Interval, pointInterval))) == nil; {
		began := time.Now()
		end := w.jobs[aboutPoints].Begin()
		err := k.advance(w.life)
		end()
		rest = min(pointRestFactor*time.Since(began), DefaultInterval)
		switch {
		case err == nil:
			stuckSince = time.Time{}
			_ = w.note(aboutPoints, nil)
		case stuckSince.IsZero():
			stuckSince = began
		case time.Since(stuckSince) < graceRounds*w.Interval:
		case errors.As(err, new(laggard)): // a copy that is behind is no fault
			_ = w.note(aboutPoints, nil, "copied transactions cannot be read yet, because "+err.Error())
		default:
			_ = w.note(aboutPoints, fmt.Errorf("copied transactions cannot be read yet: %w", err))
		}
	}
}

// laggard is the name of a topic that has not reached a moment.
type laggard string

func (name laggard) Error() string { return name.Text().String() }

func (name laggard) Text() advice.Text {
	return advice.Textf("they wait for topic %s; to go on without it, run %s", string(name),
		advice.Command("mirror pause", advice.Operand(name)))
}

// advance returns why commits stay held.
func (k *pointKeeper) advance(ctx context.Context) error {
	if err := k.refresh(ctx); err != nil {
		return err
	}
	if err := k.storeFirstPoints(ctx); err != nil {
		return err
	}
	topics := unpromoted(k.topics())
	reports := k.gatherSome(ctx, topics, reportRequest{Holding: true})
	k.release(ctx, topics, reports) // a leader may have missed the last point
	if err := k.storeEarlyReleases(ctx, topics, reports); err != nil {
		return err
	}
	// Paused and failed topics are not waited for.
	topics = inState(topics, mirrorapi.Mirroring)
	if !slices.ContainsFunc(topics, func(t topic) bool { return reports[t.name].Holds() }) {
		k.waiting = nil
		return nil
	}
	if capable, err := k.manager.UsesPoints(ctx); !capable {
		return err
	}
	if err := k.chooseMoment(ctx, topics); err != nil {
		return err
	}
	// A copy that keeps up gets there within milliseconds.
	for pause := 2 * time.Millisecond; ; pause *= 4 {
		reports = k.gather(ctx, topics, false)
		name := rules.Behind(k.waiting.goal(), reports)
		if name == "" {
			break
		}
		if pause > min(k.Interval, pointInterval)/10 || backoff.Sleep(ctx, pause) != nil {
			k.dropLostMoment(ctx)
			return cmp.Or(k.waiting.unreadable, error(laggard(name)))
		}
	}
	reached := k.waiting
	k.waiting = nil
	if err := k.storePoints(ctx, reached, reports); err != nil {
		return err
	}
	k.release(ctx, inState(k.topics(), mirrorapi.Mirroring), reports)
	return nil
}

func (k *pointKeeper) chooseMoment(ctx context.Context, topics []topic) (err error) {
	if k.waiting == nil || !sameTopics(k.waiting.topics, topics) {
		k.waiting, err = k.readMoment(ctx, topics)
	}
	return err
}

// dropLostMoment gives up a moment whose records the source has lost, since the copy may never get that far.
func (k *pointKeeper) dropLostMoment(ctx context.Context) {
	if time.Since(k.waiting.checked) < k.Interval {
		return
	}
	k.waiting.checked = time.Now()
	now, err := k.readMoment(ctx, k.waiting.topics)
	k.waiting.unreadable = err
	if err == nil && rules.Shrunk(k.waiting.goal(), now.goal()) {
		k.waiting = now
	}
}

func sameTopics(a, b []topic) bool {
	return slices.EqualFunc(a, b, func(a, b topic) bool { return a.local == b.local && a.Topic == b.Topic })
}

// goal returns the ends that the copy has to reach.
func (m *moment) goal() map[string][]int64 {
	goal := maps.Clone(m.Ends)
	maps.Copy(goal, m.later)
	return goal
}

func (m *moment) pointOf(topic string) link.Point {
	p := link.Point{Ends: link.FormatNumbers(m.Ends[topic]), Later: link.FormatNumbers(m.later[topic])}
	if p.Later == "" {
		p.Committing = link.FormatNumbers(m.Committing)
	}
	return p
}

// readMoment asks a gregor for an exact moment. Of any other source it reads the ends, one broker beside the other.
func (w *worker) readMoment(ctx context.Context, topics []topic) (*moment, error) {
	source, err := w.source(ctx)
	if err != nil {
		return nil, err
	}
	m, names := &moment{topics: topics, checked: time.Now()}, namesOf(topics)
	m.Moment, err = remote.Ask(ctx, source, progress.AskMoment, names, "READ on the topics")
	inexact := m.Mirrors // their transactions are a third cluster's
	if errors.Is(err, peers.ErrUnsupported) {
		inexact = names
		var listing map[string]remote.Topic
		if listing, err = source.Topics(ctx, names); err == nil {
			m.Ends, _ = source.Ends(ctx, listing) // those that are missing are named below
		}
	}
	if err != nil {
		return nil, err
	}
	// The topics are listed afterwards, because a new topic or partition may have the other part of a transaction.
	listing, err := source.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	if w.hasNewTopic(listing) {
		w.sourceDue.send()
		return nil, errors.New("the source has just got a new topic")
	}
	if len(inexact) > 0 {
		again := map[string]remote.Topic{}
		for _, name := range inexact {
			again[name] = listing[name]
		}
		m.later, _ = source.Ends(ctx, again)
	}
	for _, t := range topics {
		there, ends := listing[t.name], m.Ends[t.name]
		unknown := len(ends) == 0 || len(ends) != len(there.Leaders) || slices.Contains(ends, -1)
		if unknown || slices.Contains(m.later[t.name], -1) || recreated(t.SourceID, there.ID) {
			return nil, laggard(t.name)
		}
	}
	return m, nil
}

// hasNewTopic reports whether the source has a topic for the link that no round has tried to add yet.
func (w *worker) hasNewTopic(listing map[string]remote.Topic) bool {
	s := w.stored()
	w.mu.Lock()
	tried := w.lastListing
	w.mu.Unlock()
	for name := range listing {
		if _, known := tried[name]; !known && s.matchTopic(name) {
			if _, ours := w.topic(name); !ours {
				return true
			}
		}
	}
	return false
}

// storePoints stores a moment for the topics in which it decides a transaction. Only then may a leader release it: a
// failover under another controller must not give up what readers have got.
func (w *worker) storePoints(ctx context.Context, m *moment, reports map[string]rules.Reports) error {
	return w.change(ctx, func(ctx context.Context) error {
		if !sameTopics(m.topics, inState(w.topics(), mirrorapi.Mirroring)) {
			return errors.New("the link's topics have just changed")
		}
		records := map[string]*link.Record{}
		for _, t := range inState(w.topics(), mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed) {
			record := t.record
			record.Point.Passed = t.State != mirrorapi.Mirroring
			if reports[t.name].Undecided() { // only those of the moment have reports
				record.Point = m.pointOf(t.name)
			}
			if record != t.record {
				records[t.name] = &record
			}
		}
		return w.storeRecords(ctx, records)
	})
}

// storeFirstPoints gives each topic that release 0.8 has copied a point, at what its readers may have got. Until then,
// every new leader releases all that it has.
func (w *worker) storeFirstPoints(ctx context.Context) error {
	withoutPoints := func() []topic {
		topics := inState(w.topics(), mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed)
		return slices.DeleteFunc(topics, func(t topic) bool { return t.record.Point.Ends != "" })
	}
	topics := withoutPoints()
	if len(topics) == 0 {
		return nil
	}
	if capable, err := w.manager.UsesPoints(ctx); !capable {
		return err
	}
	reports := w.gather(ctx, topics, false)
	return w.change(ctx, func(ctx context.Context) error {
		records := map[string]*link.Record{}
		for _, t := range withoutPoints() {
			if ends := reports[t.name].Released(); ends != "" {
				t.record.Point.Ends = ends
				records[t.name] = &t.record
			}
		}
		return w.storeRecords(ctx, records)
	})
}

// storeEarlyReleases stores what leaders have released without a point, so that their successors neither give it up nor
// forget that it may have split transactions.
func (w *worker) storeEarlyReleases(ctx context.Context, topics []topic, reports map[string]rules.Reports) error {
	isAhead := func(t topic) bool { return reports[t.name].ReleasedAbove(t.record.Point.Ends) }
	if !slices.ContainsFunc(topics, isAhead) {
		return nil
	}
	return w.change(ctx, func(ctx context.Context) error {
		records := map[string]*link.Record{}
		for _, t := range inState(w.topics(), mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed) {
			if isAhead(t) {
				t.record.Point = link.Point{Ends: reports[t.name].WithEarlyReleases(t.record.Point.Ends), Passed: true}
				records[t.name] = &t.record
			}
		}
		return w.storeRecords(ctx, records)
	})
}

// release tells the stored points to the leaders, if a report shows that one of them holds more than it has to.
func (w *worker) release(ctx context.Context, topics []topic, reports map[string]rules.Reports) {
	var releases []link.Release
	for _, t := range topics {
		if ends := t.record.Point.Ends; reports[t.name].HoldsBelow(ends) {
			releases = append(releases, link.Release{Topic: t.name, TopicID: controller.FormatID(t.local.ID), Ends: ends})
		}
	}
	for some := range slices.Chunk(releases, topicsPerRelease) {
		_, _ = askAll(ctx, w.Self(), releaseQuestion, some, w.manager.releasePoints) // the next report shows what is left
	}
}

// topicsPerRelease keeps a request within the size of a question.
const topicsPerRelease = 100

func (m *Manager) releasePoints(_ context.Context, releases []link.Release) (struct{}, error) {
	return struct{}{}, m.Release(releases)
}

// UsesPoints reports whether every broker of the cluster obeys points. If one does not, none holds commits back, since
// that one would take no points as the controller, and give up nothing as a leader. It uses only the fields Tree,
// Controller, Settings and Members.
func (c *Config) UsesPoints(ctx context.Context) (bool, error) {
	lacking, err := c.brokersWithout(ctx, link.PointsCapability)
	return err == nil && len(lacking) == 0, err
}
