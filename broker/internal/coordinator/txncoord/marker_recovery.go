package txncoord

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/producer"
)

// A log that has lost its end may have lost the marker of a transaction that its coordinator has completed. A leader
// cannot tell that from its log, so it asks the coordinators about each transaction that it has inherited, for as long
// as that stays open. It writes the marker if they know the outcome. If not, the transaction is left to an operator.
//
// Any marker ends all open records of its producer. So the producer's later epochs are held back in that partition
// until the coordinators have answered. What has the epoch of the open records belongs to them, unless the log says
// that it has lost its end since; see uncertain.go.

const (
	// firstQuestion lets one question cover all partitions of an election.
	firstQuestion = 100 * time.Millisecond
	// lastQuestion limits the delay between two questions, as when the coordinator runs release 0.7.
	lastQuestion = 10 * time.Second
	// holdLimit is how long a producer is held back if its coordinator does not answer.
	holdLimit = 30 * time.Second
)

// MarkerRecovery ends the transactions whose markers are missing in the partitions that this broker leads.
type MarkerRecovery struct {
	c         *Coordinator
	questions *relay.Registry
	self      relay.Caller // may be read once started is closed
	started   chan struct{}
	hurry     chan struct{} // shortens the delay before the next question
	changed   log.Signal    // see DoubtsChanged

	mu        sync.Mutex
	inherited map[inheritedKey]*inherited
	asking    bool // the goroutine is running
}

type inheritedKey struct {
	partition  *replica.Partition
	producerID int64
}

// inherited is a transaction that was open when this broker began to lead its partition.
type inherited struct {
	inheritedKey
	leaderEpoch int32
	firstOffset int64

	// MarkerRecovery.mu guards the rest.
	finding   finding   // the latest
	decided   bool      // a coordinator has sent a marker since the log has lost its end
	heldSince time.Time // zero until the producer is held back
	warned    bool
}

// circumstances are what was true of an inherited transaction before a question.
type circumstances struct {
	lostEnd bool // see log.Log.MayLackMarker
	decided bool // see inherited.decided
}

// finding is the answer to a question.
type finding struct {
	circumstances
	verdict verdict
}

func newMarkerRecovery(c *Coordinator) *MarkerRecovery {
	return &MarkerRecovery{
		c: c, started: make(chan struct{}), hurry: make(chan struct{}, 1), inherited: map[inheritedKey]*inherited{},
		changed: make(log.Signal, 1),
	}
}

// MarkerRecovery returns the recovery, which is not started yet. It answers the questions of other brokers at once.
func (c *Coordinator) MarkerRecovery(questions *relay.Registry) *MarkerRecovery {
	relay.AnswerBrokers(questions, askOutcomes, c.outcomesOf)
	relay.AnswerBrokers(questions, askVerdicts, c.verdictsOn)
	c.recovery.questions = questions
	return c.recovery
}

// Start lets the recovery ask questions, for which the broker must be listening. It stops with the coordinator.
func (r *MarkerRecovery) Start() {
	r.self = r.questions.Unrestricted()
	close(r.started)
}

// Observer returns the observer that finds the transactions. One look for each leader epoch is enough, because this
// broker loses no marker while it leads.
func (r *MarkerRecovery) Observer() replica.Observer {
	return replica.Observer{
		ReplicaChanged: r.check,
		// A single broker leads its stored partitions from the start, without a change of roles.
		TopicAdded: func(t *replica.Topic, _ bool) {
			for _, p := range t.Partitions() {
				r.check(p)
			}
		},
	}
}

func (r *MarkerRecovery) check(p *replica.Partition) {
	lead := p.Leadership()
	if !lead.IsLeader || p.Log == nil {
		return
	}
	for _, open := range p.Log.OpenTransactions() {
		r.inherit(p, lead.Epoch, open)
	}
}

// inherit begins to ask about a transaction. It returns nil in a mirror, whose producers are those of another cluster.
func (r *MarkerRecovery) inherit(p *replica.Partition, leaderEpoch int32, open log.ProducerInfo) *inherited {
	if p.Topic.Config().Mirror != "" {
		return nil
	}
	if t := r.find(p, open); t != nil {
		return t
	}
	t := &inherited{
		inheritedKey: inheritedKey{p, open.ProducerID}, leaderEpoch: leaderEpoch, firstOffset: open.TxnFirstOffset,
	}
	r.mu.Lock()
	r.inherited[t.inheritedKey] = t
	idle := !r.asking
	r.asking = true
	r.mu.Unlock()
	if idle {
		r.c.Go(r.run)
	} else {
		r.askSoon()
	}
	return t
}

// find returns nil unless the transaction has been inherited under the current leader epoch.
func (r *MarkerRecovery) find(p *replica.Partition, open log.ProducerInfo) *inherited {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.inherited[inheritedKey{p, open.ProducerID}]
	if t == nil || t.leaderEpoch != p.LeaderEpoch() || t.firstOffset != open.TxnFirstOffset {
		return nil
	}
	return t
}

func (r *MarkerRecovery) askSoon() {
	select {
	case r.hurry <- struct{}{}:
	default:
	}
}

// run asks until no inherited transaction is open. Failures are only retried: health reports a transaction that hangs.
func (r *MarkerRecovery) run(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-r.started:
	}
	var delay backoff.Backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.hurry:
			delay = backoff.Backoff{}
		case <-time.After(delay.Next(firstQuestion, lastQuestion)):
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(firstQuestion):
		}
		open, more := r.stillOpen()
		if !more {
			return
		}
		if len(open) > 0 {
			r.settle(ctx, open)
		}
	}
}

// suspect is an inherited transaction as it was before a question. The answer applies only while it stays that way.
type suspect struct {
	*inherited
	seen   log.ProducerInfo
	before circumstances
}

// stillOpen forgets the transactions that have ended or have another leader. If none is left, run must return.
func (r *MarkerRecovery) stillOpen() (open []suspect, more bool) {
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.inherited))
	r.mu.Unlock()
	var ended []*inherited
	for _, t := range all {
		p := t.partition
		seen, ok := p.Log.Producer(t.producerID)
		leads := p.CheckLeader() == nil && p.LeaderEpoch() == t.leaderEpoch && r.c.partitionAt(nameOf(p)) == p
		if !leads || !ok || seen.TxnFirstOffset != t.firstOffset {
			ended = append(ended, t)
			continue
		}
		if lostEnd, err := p.Log.MayLackMarker(seen); err == nil { // otherwise it waits for the next question
			open = append(open, suspect{t, seen, circumstances{lostEnd: lostEnd}})
		}
	}
	slices.SortFunc(open, func(a, b suspect) int { return cmp.Compare(a.firstOffset, b.firstOffset) })
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, t := range open {
		open[i].before.decided = t.decided
	}
	for _, t := range ended {
		r.note(t, finding{})
		if r.inherited[t.inheritedKey] == t {
			delete(r.inherited, t.inheritedKey)
		}
	}
	r.asking = len(r.inherited) > 0
	return open, r.asking
}

func nameOf(p *replica.Partition) txn.Partition {
	return txn.Partition{Topic: p.Topic.Name, Number: p.Index}
}

// settle asks about the transactions once, and ends those whose outcome is known.
func (r *MarkerRecovery) settle(ctx context.Context, open []suspect) {
	found := r.gatherVerdicts(ctx, open)
	overrideAtHighestEpoch(ctx, r.self, open, found)
	for i, t := range open {
		if found[i] >= verdictAborted {
			r.c.writeMissingMarker(t.partition, t.seen, found[i] == verdictCommitted)
		}
		r.mu.Lock()
		r.note(t.inherited, finding{t.before, found[i]})
		r.mu.Unlock()
	}
}

// gatherVerdicts asks all brokers, since a log does not have the transactional id that would name the coordinator.
func (r *MarkerRecovery) gatherVerdicts(ctx context.Context, open []suspect) []verdict {
	question := make([]openTxn, len(open))
	for i, t := range open {
		question[i] = openTxn{Producer: txn.Producer{ID: t.producerID, Epoch: t.seen.Epoch}, At: nameOf(t.partition)}
		if t.before.lostEnd {
			question[i].LostEnd = true
			question[i].Records = openRecordsOf(t.partition, t.seen)
		}
	}
	replies, silent, _ := relay.AskAll(ctx, r.self, askVerdicts, question)
	found, searched := make([]verdict, len(open)), map[int32]bool{}
	for _, reply := range replies {
		if len(reply.Value.Verdicts) != len(open) {
			continue
		}
		for i, v := range reply.Value.Verdicts {
			found[i] = max(found[i], v)
		}
		for _, n := range reply.Value.Searched {
			searched[n] = true
		}
	}
	// Waiting is of no use if all coordinators have answered, or if the right one may not know the question.
	states := r.c.config.Catalog.ByName(r.c.Topic())
	final := states == nil || len(searched) == len(states.Partitions())
	final = final || slices.ContainsFunc(silent, func(s relay.Unreachable) bool { return s.Unsupported })
	for i := range found {
		if final && found[i] == verdictNone {
			found[i] = verdictUnclaimed
		}
	}
	return found
}

func (c *Coordinator) writeMissingMarker(p *replica.Partition, t log.ProducerInfo, commit bool) {
	if p.Log.CheckComplete(t.TxnFirstOffset, p.Log.EndOffset()) != nil {
		return // the missing offsets may have the marker of an earlier transaction, which ended the other way
	}
	m := producer.Marker{
		ProducerID: t.ProducerID, Epoch: t.Epoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0), Commit: commit,
	}
	// Offsets of groups have no sequence numbers, so a protocol.HangingAbort would not notice further ones.
	unchanged := func(now log.ProducerInfo) bool { return now == t }
	if _, err := c.appendMarker(p, m, markerOrigin{only: unchanged}, unawaited{}); err == nil {
		c.config.Logger.Info("wrote a missing transaction marker, with the outcome that the coordinator has",
			"topic", p.Topic.Name, "partition", p.Index, "producer", t.ProducerID, "first_offset", t.TxnFirstOffset,
			"commit", commit)
	}
}

// unawaited is the waiter of a recovered marker. If that is lost with its leader, the next leader writes it again.
type unawaited struct{}

// Stored implements coordinator.Waiter.
func (unawaited) Stored(uint64, *kerr.Error) {}

// checkWrite returns an error if a write could join an earlier transaction of its producer.
func (r *MarkerRecovery) checkWrite(p *replica.Partition, sender txn.Producer) *kerr.Error {
	open, ok := p.Log.Producer(sender.ID)
	if !ok || open.TxnFirstOffset < 0 || sender.Epoch < open.Epoch {
		return nil
	}
	mayBeOwn := sender.Epoch == open.Epoch
	lostEnd, err := p.Log.MayLackMarker(open)
	if mayBeOwn && !lostEnd && err == nil {
		return nil
	}
	t := r.lookUp(p, open)
	switch {
	case t == nil:
		return nil
	case err != nil: // the producer retries until the disk can tell
		return kerr.CoordinatorNotAvailable
	case lostEnd:
		return r.checkWriteAfterLoss(t, mayBeOwn)
	case r.holds(t, mayBeOwn):
		return kerr.CoordinatorNotAvailable
	}
	r.warnOfMerge(t)
	return nil
}

// markerAction is what a leader does with a marker.
type markerAction int8

const (
	writeMarker markerAction = iota
	retryMarker              // the sender gets an error that it retries
	omitMarker               // the sender is told of success
)

// checkMarker keeps a marker from ending an earlier transaction than its own. answers is markerOrigin.answers.
func (r *MarkerRecovery) checkMarker(p *replica.Partition, m producer.Marker, answers bool) markerAction {
	open, ok := p.Log.Producer(m.ProducerID)
	if !ok || open.TxnFirstOffset < 0 {
		return writeMarker
	}
	ahead := int(m.Epoch) - int(open.Epoch)
	fenced := ahead < 0 || m.CoordinatorEpoch < open.CoordinatorEpoch // the log rejects it, and it decides nothing
	if fenced || (ahead == 1 && m.Version >= 2) {
		return writeMarker
	}
	t := r.lookUp(p, open)
	if t == nil {
		return writeMarker
	}
	// Below version 2, the next epoch is that of a later transaction, or of an abort by the coordinator.
	mayBeOwn := ahead <= 1
	lostEnd, err := p.Log.MayLackMarker(open)
	switch {
	case err != nil:
		return retryMarker
	case lostEnd && answers:
		return r.checkMarkerAfterLoss(t, mayBeOwn)
	case (ahead > 0 || lostEnd) && r.holds(t, mayBeOwn):
		return retryMarker
	case !mayBeOwn || (lostEnd && open.Epoch != protocol.HighestEpoch):
		r.warnOfMerge(t)
	}
	return writeMarker
}

// lookUp is find for a request, which may reach a new leader before the observer does.
func (r *MarkerRecovery) lookUp(p *replica.Partition, open log.ProducerInfo) *inherited {
	t, epoch := r.find(p, open), p.LeaderEpoch()
	if t != nil || epoch <= 0 {
		return t
	}
	if _, began, ok := p.Log.EpochEnd(epoch - 1); ok && open.TxnFirstOffset >= began {
		return nil
	}
	return r.inherit(p, epoch, open)
}

// holds reports whether the producer must wait for the recovery. mayBeOwn is set for what may be part of t.
func (r *MarkerRecovery) holds(t *inherited, mayBeOwn bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v := t.finding.verdict; v == verdictUnknown || v == verdictUnclaimed || (v == verdictRunning && mayBeOwn) {
		return false
	}
	if t.heldSince.IsZero() {
		t.heldSince = time.Now()
	}
	r.askSoon()
	return time.Since(t.heldSince) < holdLimit
}

func (r *MarkerRecovery) warnOfMerge(t *inherited) {
	r.mu.Lock()
	warned := t.warned
	t.warned = true
	r.mu.Unlock()
	if !warned {
		r.c.config.Logger.Warn("a transaction may have lost its marker and its outcome is not known, so its records "+
			"share the outcome of the producer's next marker; check them with the application",
			"topic", t.partition.Topic.Name, "partition", t.partition.Index, "producer", t.producerID,
			"first_offset", t.firstOffset)
	}
}
