package control

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// Partitions are copied independently, so a failover may find a transaction open in one and committed in another. It
// then commits it in both. See docs/design/mirror.md.

const (
	openQuestion    = relay.Question[transactionScope, map[string][]log.Producer]("mirror.open")
	commitsQuestion = relay.Question[commitsRequest, []log.Producer]("mirror.commits")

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
		for _, known := range p.Log.OpenTransactions() {
			if known.TxnFirstOffset >= max(from, 0) {
				open[p.Topic.Name] = append(open[p.Topic.Name], log.Producer{ID: known.ProducerID, Epoch: known.Epoch})
			}
		}
	}
	return open, nil
}

func (m *Manager) findCommits(ctx context.Context, r commitsRequest) (found []log.Producer, last error) {
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout*3/4) // what is found later would not count
	defer cancel()
	undecided := map[int64][]int16{}
	for _, p := range r.Open {
		undecided[p.ID] = append(undecided[p.ID], p.Epoch)
	}
	for p, from := range m.ledIn(r.Scope) {
		commits, err := searchCommits(ctx, wholelog.Searching(ctx, p), from, p.Log.EndOffset(), passed(p.Log, undecided))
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
