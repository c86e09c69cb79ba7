package txnview

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Scope selects partitions. The zero Scope selects all.
type Scope struct {
	Topics    []string
	Partition *int32
	// Later adds the transactions that are open behind the oldest one of a partition.
	Later bool `json:",omitempty"`
}

// Holding returns the transactions that hold back the partitions of a scope. It leaves out the topics that do not
// exist or that the user may not describe.
func Holding(ctx context.Context, c relay.Caller, scope Scope) (Report, error) {
	s := newSearch(c)
	held, err := s.holding(ctx, scope)
	if err != nil {
		return Report{}, err
	}
	r := s.report(held)
	r.Summary = s.summarize(r)
	return r, nil
}

// HoldingHere returns the transactions that have held back partitions of this broker for too long, or that are
// uncertain. It asks other brokers only if a transaction is open.
func HoldingHere(ctx context.Context, c relay.Caller) ([]Transaction, error) {
	s := newSearch(c)
	s.ledHere = true
	held, err := s.holding(ctx, Scope{})
	mayPass := func(t Transaction) bool { return t.Age() < protocol.OverdueAfter && !t.Uncertain }
	return slices.DeleteFunc(held, mayPass), err
}

// search gathers the answers for one report.
type search struct {
	caller    relay.Caller
	silent    map[int32]relay.Unreachable
	truncated bool
	offline   int  // partitions without a leader
	ledHere   bool // leaves out the partitions of other leaders
}

func newSearch(c relay.Caller) *search {
	return &search{caller: c, silent: make(map[int32]relay.Unreachable)}
}

// ask puts a question to the brokers that have answered so far, so that a hanging one is waited for only once.
func ask[In, Out any](ctx context.Context, s *search, q relay.Question[In, Out], in In) ([]relay.Reply[Out], error) {
	brokers := slices.DeleteFunc(s.caller.Cluster().IDs(), func(id int32) bool {
		_, silent := s.silent[id]
		return silent || s.ledHere && string(q) == string(askLeader) && id != s.caller.Cluster().Self
	})
	replies, silent, err := relay.AskEach(ctx, s.caller, brokers, q, func(int32) In { return in })
	for _, one := range silent {
		s.silent[one.Broker] = one
	}
	return replies, err
}

func (s *search) report(transactions []Transaction) Report {
	r := Report{Transactions: append([]Transaction{}, transactions...), Truncated: s.truncated}
	for _, t := range transactions[:min(len(transactions), maxSentences)] {
		r.Advice.Add(t.Advice.For(t.Text))
	}
	r.Silent = []relay.Unreachable{}
	for _, broker := range slices.Sorted(maps.Keys(s.silent)) {
		r.Silent = append(r.Silent, s.silent[broker])
	}
	return r
}

// pins returns the partitions that are held back, in order.
func (s *search) pins(ctx context.Context, scope Scope) ([]pin, error) {
	replies, err := ask(ctx, s, askLeader, scope)
	var pins []pin
	for _, r := range replies {
		s.truncated = s.truncated || r.Value.Truncated
		s.offline = max(s.offline, r.Value.Offline)
		for _, p := range r.Value.Pins {
			p.Partition.Leader = r.Broker
			pins = append(pins, p)
		}
	}
	slices.SortFunc(pins, func(a, b pin) int { return comparePartitions(a.Partition, b.Partition) })
	// Two brokers may both claim a partition while its leadership moves.
	return slices.CompactFunc(pins, func(a, b pin) bool { return comparePartitions(a.Partition, b.Partition) == 0 }), err
}

func comparePartitions(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Behind, b.Behind))
}

// coordinators is the sum of the coordinators' answers.
type coordinators struct {
	found      []coordinated
	searched   map[int32]bool
	partitions int
}

func (s *search) coordinators(ctx context.Context, q coordinatorQuery) (coordinators, error) {
	replies, err := ask(ctx, s, askCoordinator, q)
	return s.sum(replies), err
}

func (s *search) sum(replies []relay.Reply[coordinatorAnswer]) coordinators {
	all := coordinators{searched: make(map[int32]bool)}
	for _, r := range replies {
		all.partitions = max(all.partitions, r.Value.Partitions)
		// A broker sees all of its own partitions, but its login may lack the right to see their transactions elsewhere.
		if r.Value.Unfiltered || !s.ledHere {
			for _, n := range r.Value.Searched {
				all.searched[n] = true
			}
		}
		for _, t := range r.Value.Found {
			t.broker = r.Broker
			all.found = append(all.found, t)
		}
	}
	return all
}

// complete reports whether a transaction that was not found is known to no coordinator.
func (s *search) complete(all coordinators) bool {
	return len(all.searched) == all.partitions && (all.partitions > 0 || len(s.silent) == 0)
}

func (s *search) holding(ctx context.Context, scope Scope) ([]Transaction, error) {
	pins, err := s.pins(ctx, scope)
	if err != nil {
		return nil, err
	}
	var producers []int64
	for _, p := range pins {
		if p.Producer.ID >= 0 {
			producers = append(producers, p.Producer.ID)
		}
	}
	var all coordinators
	if len(producers) > 0 {
		slices.Sort(producers)
		if all, err = s.coordinators(ctx, coordinatorQuery{Producers: slices.Compact(producers)}); err != nil {
			return nil, err
		}
	}
	held, unclaimed := join(pins, all.found)
	status := Unknown
	if len(unclaimed) > 0 && s.complete(all) {
		status = Hanging
		if unclaimed, err = s.stillPinned(ctx, unclaimed); err != nil {
			return nil, err
		}
	}
	for _, p := range unclaimed {
		held = append(held, p.transaction(status))
	}
	slices.SortStableFunc(held, byUrgency)
	return held, nil
}

// confirmHanging judges transactions that a command has found, which need not be the first of their partitions.
func (s *search) confirmHanging(ctx context.Context, open []protocol.OpenTxn) (hanging []protocol.OpenTxn, err error) {
	var scope Scope
	var query coordinatorQuery
	for _, t := range open {
		scope.Topics = append(scope.Topics, t.Topic)
		query.Producers = append(query.Producers, t.ProducerID)
	}
	pins, err := s.pins(ctx, scope)
	if err != nil {
		return nil, err
	}
	all, err := s.coordinators(ctx, query)
	if err != nil {
		return nil, err
	}
	for _, silent := range s.silent {
		if !silent.Unsupported { // the command has asked Apache Kafka itself
			return nil, silent
		}
	}
	if len(s.silent) == 0 && !s.complete(all) {
		return nil, kafkaerr.New(kerr.CoordinatorLoadInProgress, "a transaction coordinator is not ready; try again")
	}
	losses := make(map[TopicPartition]string)
	for _, p := range pins {
		losses[nameOf(p.Partition)] = p.Loss
	}
	suspects := make([]pin, len(open))
	for i, t := range open {
		at := Partition{Topic: t.Topic, Partition: t.Partition}
		suspects[i] = pin{Partition: at, Producer: txn.Producer{ID: t.ProducerID}, Loss: losses[nameOf(at)]}
	}
	_, unclaimed := join(suspects, all.found)
	for _, p := range unclaimed {
		hanging = append(hanging, protocol.OpenTxn{ID: placement.ID(nameOf(p.Partition)), ProducerID: p.Producer.ID})
	}
	return hanging, nil
}

// join gives each pin to the transaction that has its producer and its partition. It returns the others separately,
// except those for which no coordinator is needed.
func join(pins []pin, found []coordinated) (held []Transaction, unclaimed []pin) {
	type key struct {
		producer int64
		at       TopicPartition
	}
	owners := make(map[key]int)
	names := make(map[int64]string)
	for i, t := range found {
		names[t.Producer.ID] = string(t.ID)
		if t.status() == Idle {
			continue
		}
		for _, at := range t.Partitions {
			owners[key{t.Producer.ID, at}] = i
		}
	}
	partitions := make([][]Partition, len(found))
	uncertain := make([]bool, len(found))
	for _, p := range pins {
		switch i, owned := owners[key{p.Producer.ID, nameOf(p.Partition)}]; {
		case p.Hidden, p.Loss != "":
			held = append(held, p.transaction(Unknown))
		case p.Marked:
			held = append(held, p.transaction(Replicating))
		case p.Doubt == txncoord.Decided:
			p.owner = names[p.Producer.ID]
			held = append(held, p.transaction(Hanging))
		case owned:
			partitions[i] = append(partitions[i], p.Partition)
			uncertain[i] = uncertain[i] || p.Doubt != txncoord.NoDoubt
		default:
			unclaimed = append(unclaimed, p)
		}
	}
	for i, t := range found {
		if len(partitions[i]) == 0 {
			continue
		}
		one := t.transaction(partitions[i])
		if uncertain[i] {
			one.Uncertain = true
			one.Text += " " + uncertainCaveat
		}
		held = append(held, one)
	}
	return held, unclaimed
}

// stillPinned drops the transactions that have ended since the leaders were asked, and so had no coordinator.
func (s *search) stillPinned(ctx context.Context, before []pin) ([]pin, error) {
	type key struct {
		at          TopicPartition
		firstOffset int64
	}
	var scope Scope
	suspected := make(map[key]bool)
	for _, p := range before {
		scope.Topics, scope.Later = append(scope.Topics, p.Partition.Topic), scope.Later || p.Partition.Behind > 0
		suspected[key{nameOf(p.Partition), p.FirstOffset}] = true
	}
	scope.Topics = slices.Compact(scope.Topics)
	after, err := s.pins(ctx, scope)
	return slices.DeleteFunc(after, func(p pin) bool {
		return p.Producer.ID < 0 || !suspected[key{nameOf(p.Partition), p.FirstOffset}]
	}), err
}

func byUrgency(a, b Transaction) int {
	if (a.Status == Hanging) != (b.Status == Hanging) {
		if a.Status == Hanging {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(b.AgeMillis, a.AgeMillis), comparePartitions(a.Partitions[0], b.Partitions[0]))
}

// transaction describes a transaction of which only the log tells.
func (p pin) transaction(status Status) Transaction {
	t := Transaction{
		Status: status, ProducerID: p.Producer.ID, ProducerEpoch: p.Producer.Epoch, Coordinator: -1,
		Since: p.LastWrite, AgeMillis: p.IdleMillis, Waiting: p.Partition.Waiting, Partitions: []Partition{p.Partition},
		Uncertain: p.Doubt != txncoord.NoDoubt,
	}
	switch {
	case status == Hanging && t.Uncertain: // it gets no Command, because neither outcome is the safe one
		t.Text = t.Advice.Add(describeUncertain(t, p))
	case status == Hanging:
		t.Command = abortHangingCommand(p)
		t.Text = t.Advice.Add(describeHanging(t, commitHangingCommand(p)))
	default:
		t.Text = describeUncoordinated(t)
	}
	if p.Loss != "" {
		t.Text = "A transaction holds back " + heldRecords(t) + ". Its marker may be lost: " + p.Loss + "."
	}
	return t
}

// transaction describes a transaction that a coordinator knows.
func (c coordinated) transaction(held []Partition) Transaction {
	t := Transaction{
		ID: string(c.ID), Status: c.status(), State: c.State.String(),
		ProducerID: c.Producer.ID, ProducerEpoch: c.Producer.Epoch, Coordinator: c.broker,
		ClientID: string(c.ClientID), Address: c.Address, Since: c.Started, AbortsAt: c.AbortsAt,
		Partitions: append([]Partition{}, held...),
	}
	if !c.Started.IsZero() {
		t.AgeMillis = max(c.Now.Sub(c.Started).Milliseconds(), 0)
	}
	for _, p := range held {
		t.Waiting += p.Waiting
	}
	if c.State == txn.Ongoing {
		t.Command = abortCommand(t.ID)
	}
	t.Text = describeCoordinated(t, c)
	return t
}

func (c coordinated) status() Status {
	switch {
	case c.TwoPhase:
		return TwoPhase
	case c.State == txn.Ongoing:
		return Open
	case c.State == txn.PrepareCommit, c.State == txn.PrepareAbort:
		return Ending
	}
	return Idle
}
