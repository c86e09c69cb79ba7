package txnview

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
)

// MaxPartitions limits the partitions that one broker reports.
const MaxPartitions = 10_000

// maxClientID limits the bytes of a client id that are reported.
const maxClientID = 255

const (
	askLeader      = relay.Question[Scope, leaderAnswer]("txn.pinned")
	askCoordinator = relay.Question[coordinatorQuery, coordinatorAnswer]("txn.coordinated")
)

// Config is what the answers read.
type Config struct {
	Catalog     *replica.Catalog
	Coordinator *txncoord.Coordinator
	Now         func() time.Time
}

// Register makes this broker answer the questions about transactions.
func Register(r *relay.Registry, c Config) {
	relay.Answer(r, askLeader, c.pinnedPartitions)
	relay.Answer(r, askCoordinator, c.coordinated)
	relay.AnswerWaiting(r, protocol.ConfirmHanging,
		func(ctx context.Context, req api.Request, open []protocol.OpenTxn) ([]protocol.OpenTxn, error) {
			return newSearch(r.Caller(req)).confirmHanging(ctx, open)
		})
	relay.AnswerWaiting(r, protocol.ExplainTxn, func(ctx context.Context, req api.Request, q Query) (Report, error) {
		if q.Name == "" {
			return explainAll(ctx, r.Caller(req))
		}
		return Explain(ctx, r.Caller(req), q.Name)
	})
}

type leaderAnswer struct {
	Pins      []pin
	Truncated bool
	Offline   int `json:",omitempty"` // the partitions that have no leader
}

// pin is what the log of a partition knows of an open transaction, usually the one at its last stable offset.
type pin struct {
	Partition Partition
	// Hidden is set if the user may not read the topic. Marked is set if the transaction already has its marker. With
	// either, Producer is -1 and the next three fields are zero.
	Hidden, Marked bool
	Producer       txn.Producer
	// FirstOffset is below the last stable offset if the first records have been deleted.
	FirstOffset int64
	LastWrite   time.Time
	IdleMillis  int64
	// Loss describes the missing offsets that may have had the marker.
	Loss  string
	Doubt txncoord.Doubt

	owner string // the producer's transactional id, if a coordinator has told it
}

func (c Config) pinnedPartitions(_ context.Context, req api.Request, scope Scope) (a leaderAnswer, _ error) {
	for _, t := range c.topicsIn(scope) {
		if !req.May(api.Describe, api.Topic(t.Name)) {
			continue
		}
		for _, p := range t.Partitions() {
			if scope.Partition != nil && *scope.Partition != p.Index {
				continue
			}
			if l := p.Leadership(); l.Leader == replica.NoLeader && !l.Deleting && !t.Internal {
				a.Offline++
			}
			if p.Leadership().IsLeader && p.Log != nil {
				a.Pins = append(a.Pins, c.visiblePins(req, p, scope.Later)...)
			}
			if len(a.Pins) > MaxPartitions {
				a.Pins, a.Truncated = a.Pins[:MaxPartitions], true
				return a, nil
			}
		}
	}
	return a, nil
}

func (c Config) visiblePins(req api.Request, p *replica.Partition, later bool) []pin {
	pins := findPins(p.Log, c.Now(), later)
	for i := range pins {
		found := &pins[i]
		found.Partition.Topic, found.Partition.Partition = p.Topic.Name, p.Index
		if !req.May(api.Read, api.Topic(p.Topic.Name)) {
			found.Partition.Later = 0
			return []pin{{Partition: found.Partition, Hidden: true, Producer: noProducer()}}
		}
		if !found.Marked {
			found.Doubt = c.Coordinator.Doubt(p, found.Producer.ID)
		}
	}
	return pins
}

func (c Config) topicsIn(scope Scope) (topics []*replica.Topic) {
	if len(scope.Topics) == 0 {
		return c.Catalog.All()
	}
	for _, name := range api.Distinct(scope.Topics) {
		if t := c.Catalog.ByName(name); t != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

func noProducer() txn.Producer { return txn.Producer{ID: -1, Epoch: -1} }

// findPins returns the transaction at the last stable offset, and with later the others in their order. It returns
// nothing if nothing is held back, or if the last stable offset has moved during the search.
func findPins(l *log.Log, now time.Time, later bool) (pins []pin) {
	high := l.HighWatermark()
	stable := l.LastStable()
	if stable >= high {
		return nil
	}
	for _, p := range l.OpenTransactions() {
		found := pin{Producer: txn.Producer{ID: p.ProducerID, Epoch: p.Epoch}, FirstOffset: p.TxnFirstOffset}
		if p.LastTimestamp > 0 && p.LastTimestamp <= now.UnixMilli() { // the producer may have chosen any
			found.LastWrite = time.UnixMilli(p.LastTimestamp).UTC()
			found.IdleMillis = now.UnixMilli() - p.LastTimestamp
		}
		pins = append(pins, found)
	}
	slices.SortFunc(pins, func(a, b pin) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	if len(pins) == 0 || pins[0].FirstOffset > stable {
		pins = slices.Insert(pins, 0, pin{Marked: true, Producer: noProducer()})
	}
	open := len(pins)
	if !later {
		pins = pins[:1]
	}
	for i := range pins {
		found := &pins[i]
		found.Partition = Partition{LastStable: stable, HighWatermark: high, Later: open - 1 - i}
		if i > 0 {
			found.Partition.Behind = found.FirstOffset
		}
		from := min(max(stable, found.Partition.Behind), high)
		found.Partition.Waiting = l.Skips().Count(from, high)
		if err := l.CheckComplete(from, high); err != nil {
			found.Loss = err.Error()
		}
	}
	if l.LastStable() != stable {
		return nil
	}
	return pins
}

// coordinatorQuery asks for one transactional id, or for those of some producers, in any state.
type coordinatorQuery struct {
	ID        []byte
	Producers []int64
	Open      bool `json:",omitempty"` // adds all that are running
}

type coordinatorAnswer struct {
	Found []coordinated
	// Searched lists which of the Partitions of __transaction_state the answer covers.
	Searched   []int32
	Partitions int
	// Unfiltered says that ACLs have hidden no transaction. That takes CLUSTER_ACTION.
	Unfiltered bool
}

// coordinated is the part of a txncoord.Snapshot that the user may see.
type coordinated struct {
	ID, ClientID           []byte
	Address                string
	Producer               txn.Producer
	State                  txn.State
	TwoPhase               bool
	Now, Started, AbortsAt time.Time
	Partitions             []TopicPartition

	broker int32
}

func (c Config) coordinated(_ context.Context, req api.Request, q coordinatorQuery) (a coordinatorAnswer, _ error) {
	id := string(q.ID)
	if id != "" {
		if err := req.Check(api.Describe, api.TransactionalID(id)); err != nil {
			return a, err
		}
	}
	producers := make(map[int64]bool, len(q.Producers))
	for _, p := range q.Producers {
		producers[p] = true
	}
	var found []txncoord.Snapshot
	found, a.Searched = c.Coordinator.Inspect(func(t *txn.Txn) bool {
		return t.ID() == id || producers[t.Producer().ID] || (q.Open && isRunning(t.State()))
	})
	if t := c.Catalog.ByName(replica.TransactionsTopic); t != nil {
		a.Partitions = len(t.Partitions())
	}
	a.Unfiltered = req.May(api.ClusterAction, api.Cluster())
	for _, s := range found {
		if one, ok := visiblePart(req, s); ok {
			a.Found = append(a.Found, one)
		}
	}
	return a, nil
}

func isRunning(s txn.State) bool {
	return s == txn.Ongoing || s == txn.PrepareCommit || s == txn.PrepareAbort
}

// visiblePart gives a user who may not describe the transactional id only the fate of a transaction, and only if it
// has a partition whose producers the user may see. Without that, the user would take it for a hanging one.
func visiblePart(req api.Request, s txncoord.Snapshot) (coordinated, bool) {
	one := coordinated{
		Producer: s.Producer, State: s.State, TwoPhase: s.TwoPhase,
		Now: s.Now.UTC(), Started: s.Started.UTC(), AbortsAt: s.AbortsAt.UTC(),
	}
	named, onTopic := req.May(api.Describe, api.TransactionalID(s.ID)), api.Read
	if named {
		onTopic = api.Describe
		one.ID, one.ClientID = []byte(s.ID), []byte(s.Client.ID[:min(len(s.Client.ID), maxClientID)])
		if s.Client.Addr != nil {
			one.Address = s.Client.Addr.String()
		}
	}
	isBroker := req.May(api.ClusterAction, api.Cluster())
	for _, p := range s.Partitions {
		if isBroker || req.May(onTopic, api.Topic(p.Topic)) {
			one.Partitions = append(one.Partitions, TopicPartition{p.Topic, p.Number})
		}
	}
	return one, named || len(one.Partitions) > 0
}
