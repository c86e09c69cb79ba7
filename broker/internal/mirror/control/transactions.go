package control

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// Only a gregor can tell an exact point, and a paused or failed topic has an old one. So a failover may still find a
// transaction open in one partition and committed in another. It then commits it in both if a marker proves that, and
// names the producers of the others. See docs/design/mirror.md.

const (
	openQuestion    = relay.Question[transactionScope, map[string][]log.Producer]("mirror.open")
	commitsQuestion = relay.Question[commitsRequest, []log.Producer]("mirror.commits")
	endingQuestion  = relay.Question[map[string]link.Numbers, []int64]("mirror.ending")

	// historyRounds is after how many rounds the history of a source's topic is read again.
	historyRounds = 12
	// maxCommitted limits the transactions that a topic's state names.
	maxCommitted = 1000
)

// transactionScope has the topics whose producer ids are the source's own, from the source's forks on.
type transactionScope map[string]link.History

type commitsRequest struct {
	Scope transactionScope `json:"scope"`
	Open  []log.Producer   `json:"open"`
}

// storeHistories keeps, for a failover, which records the source has itself copied from a third cluster.
func (r *round) storeHistories(ctx context.Context) {
	var due []topic
	read := map[string]time.Time{}
	for _, t := range inState(r.topics(), mirrorapi.Mirroring) {
		if at := r.historyRead[t.name]; time.Since(at) < historyRounds*r.Interval {
			read[t.name] = at
		} else {
			due = append(due, t)
		}
	}
	r.historyRead = read
	histories, _ := readHistories(ctx, r.client, namesOf(due)) // the next round asks for those that are missing
	changed := slices.DeleteFunc(due, func(t topic) bool {
		history, ok := histories[t.name]
		return !ok || history == t.record.History
	})
	if r.editRecords(ctx, changed, func(t topic, record *link.Record) { record.History = histories[t.name] }) != nil {
		return
	}
	for name := range histories {
		read[name] = time.Now()
	}
}

// committedElsewhere returns, by topic, the open transactions of which another partition has the COMMIT marker. A broker
// that does not answer must not hold up a failover, so the error only says that there may be more.
func (w *worker) committedElsewhere(ctx context.Context) (map[string]link.Producers, error) {
	held := unpromoted(w.topics())
	w.release(ctx, held, w.gatherSome(ctx, held, reportRequest{Holding: true})) // the leaders answer for what they keep
	request := commitsRequest{Scope: transactionScope{}}
	// A failed topic may have records that are not the source's.
	for _, t := range inState(w.topics(), mirrorapi.Mirroring, mirrorapi.Paused) {
		if !t.record.History.Mirror {
			request.Scope[t.name] = t.record.History
		}
	}
	replies, openErr := askAll(ctx, w.Self(), openQuestion, request.Scope, w.manager.openTransactions)
	openIn := map[log.Producer][]string{}
	for _, reply := range replies {
		for name, producers := range reply.Value {
			for _, p := range producers {
				openIn[p] = append(openIn[p], name)
			}
		}
	}
	if len(openIn) == 0 {
		return nil, openErr
	}
	request.Open = slices.Collect(maps.Keys(openIn))
	commits, commitsErr := askAll(ctx, w.Self(), commitsQuestion, request, w.manager.findCommits)
	lists := map[string][]log.Producer{}
	for _, reply := range commits {
		for _, p := range reply.Value {
			for _, name := range api.Distinct(openIn[p]) {
				lists[name] = append(lists[name], p)
			}
			delete(openIn, p)
		}
	}
	committed := make(map[string]link.Producers, len(lists))
	for name, list := range lists {
		committed[name] = link.FormatProducers(list[:min(len(list), maxCommitted)])
	}
	return committed, cmp.Or(openErr, commitsErr)
}

// ledIn yields the partitions in scope that this broker leads, each with the offset at which the scope begins.
func (m *Manager) ledIn(scope transactionScope) iter.Seq2[*replica.Partition, int64] {
	return func(yield func(*replica.Partition, int64) bool) {
		for name, history := range scope {
			t := m.Catalog.ByName(name)
			if t == nil || t.Config().Mirror == "" {
				continue
			}
			forks := log.ParseForks(history.Forks)
			for _, p := range t.Partitions() {
				if p.CheckLeader() == nil && !yield(p, forks.Of(p.Index).Offset) {
					return
				}
			}
		}
	}
}

func (m *Manager) openTransactions(_ context.Context, scope transactionScope) (map[string][]log.Producer, error) {
	open := map[string][]log.Producer{}
	for p, from := range m.ledIn(scope) {
		undecided, _ := p.Log.UndecidedAtHold(p.Log.HeldAt()) // after an error they are aborted
		for _, t := range undecided {
			if t.FirstOffset >= from {
				open[p.Topic.Name] = append(open[p.Topic.Name], t.Producer)
			}
		}
	}
	return open, nil
}

// splitWarnings names the transactions that a failover of the topics may leave incomplete.
func (w *worker) splitWarnings(ctx context.Context, topics []topic) (warnings []string) {
	if older, _ := w.brokersWithout(ctx, link.PointsCapability); len(older) > 0 {
		return []string{fmt.Sprintf("broker %d runs an older gregor, so the last transactions may be committed in only some "+
			"of their partitions; check what was written in the seconds before the source was lost", older[0])}
	}
	if apart := w.outOfStep(ctx); len(apart) > 0 {
		warnings = append(warnings, "transactions that wrote to these topics may be incomplete, because they were paused, "+
			"had failed, or are tiered and were far ahead: "+listed(namesOf(apart)))
	}
	later := map[string]link.Numbers{}
	for _, t := range unpromoted(topics) {
		if t.record.Point.Later != "" {
			later[t.name] = t.record.Point.Later
		}
	}
	if len(later) == 0 {
		return warnings
	}
	replies, err := askAll(ctx, w.Self(), endingQuestion, later, w.manager.endingProducers)
	var ids []int64
	for _, reply := range replies {
		ids = append(ids, reply.Value...)
	}
	slices.Sort(ids)
	const inexact = "the source cannot tell an exact moment, so "
	if ids = slices.Compact(ids); len(ids) > 0 {
		warnings = append(warnings, inexact+"a transaction of each of these producers may be committed in only some of its "+
			"partitions: "+strings.ReplaceAll(string(link.FormatNumbers(ids)), ",", ", "))
	}
	if err != nil || len(replies) < len(w.Self().Cluster().IDs()) {
		warnings = append(warnings, inexact+"the transactions that were ending then may be incomplete, and not every broker "+
			"here has named their producers")
	}
	return warnings
}

// outOfStep returns the topics that have not ended their transactions at the same point as the others.
func (w *worker) outOfStep(ctx context.Context) []topic {
	topics := unpromoted(w.topics())
	reports := w.gatherSome(ctx, topics, reportRequest{Holding: true})
	return slices.DeleteFunc(topics, func(t topic) bool {
		return !t.record.Point.Passed && !reports[t.name].ReleasedAbove(t.record.Point.Ends)
	})
}

// endingProducers returns those whose transactions were under way at a point with the given link.Point.Later, and do
// not end below it here.
func (m *Manager) endingProducers(_ context.Context, later map[string]link.Numbers) (ids []int64, _ error) {
	for name, stored := range later {
		ends := stored.List()
		for p := range m.ledIn(transactionScope{name: {}}) {
			undecided, err := p.Log.UndecidedAtHold(link.OffsetOf(ends, p.Index))
			if err != nil {
				return nil, err
			}
			for _, t := range undecided {
				ids = append(ids, t.ID)
			}
		}
	}
	return api.Distinct(ids), nil
}

func (m *Manager) findCommits(ctx context.Context, r commitsRequest) (found []log.Producer, last error) {
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout*3/4) // what is found later would not count
	defer cancel()
	undecided := map[int64][]int16{}
	for _, p := range r.Open {
		undecided[p.ID] = append(undecided[p.ID], p.Epoch)
	}
	for p, from := range m.ledIn(r.Scope) {
		kept := p.Log.HighWatermark() // a later marker may yet be cut off
		commits, err := searchCommits(ctx, wholelog.Searching(ctx, p), from, kept, passed(p.Log, undecided))
		last = cmp.Or(err, last)
		for _, c := range commits {
			found = append(found, c)
			undecided[c.ID] = slices.DeleteFunc(undecided[c.ID], func(epoch int16) bool { return epoch == c.Epoch })
		}
	}
	if len(found) > 0 {
		return found, nil // an answer with an error would not arrive
	}
	return nil, last
}

// passed returns the transactions whose producers have reached a later epoch in l.
func passed(l *log.Log, epochs map[int64][]int16) map[log.Producer]bool {
	wanted := map[log.Producer]bool{}
	for id, open := range epochs {
		known, ok := l.Producer(id)
		for _, epoch := range open {
			if ok && known.Epoch > epoch {
				wanted[log.Producer{ID: id, Epoch: epoch}] = true
			}
		}
	}
	return wanted
}
