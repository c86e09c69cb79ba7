package txnview

import (
	"context"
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
}

// pin is what the log of a partition knows of the transaction at its last stable offset.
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
			if scope.Partition != nil && *scope.Partition != p.Index || !p.Leadership().IsLeader || p.Log == nil {
				continue
			}
			found, ok := findPin(p.Log, c.Now())
			if !ok {
				continue
			}
			if len(a.Pins) == MaxPartitions {
				a.Truncated = true
				return a, nil
			}
			found.Partition.Topic, found.Partition.Partition = t.Name, p.Index
			if !found.Marked {
				found.Doubt = c.Coordinator.Doubt(p, found.Producer.ID)
			}
			if !req.May(api.Read, api.Topic(t.Name)) {
				found = pin{Partition: found.Partition, Hidden: true, Producer: noProducer()}
				found.Partition.Later = 0
			}
			a.Pins = append(a.Pins, found)
		}
	}
	return a, nil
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

// findPin reports false if nothing is held back, or if the last stable offset has moved during the search.
func findPin(l *log.Log, now time.Time) (pin, bool) {
	high := l.HighWatermark()
	stable := l.LastStable()
	if stable >= high {
		return pin{}, false
	}
	found := pin{Marked: true, Producer: noProducer()}
	producers := l.OpenTransactions()
	open := len(producers)
	for _, p := range producers {
		if p.TxnFirstOffset <= stable && (found.Marked || p.TxnFirstOffset < found.FirstOffset) {
			found = pin{Producer: txn.Producer{ID: p.ProducerID, Epoch: p.Epoch}, FirstOffset: p.TxnFirstOffset}
			if p.LastTimestamp > 0 && p.LastTimestamp <= now.UnixMilli() { // the producer may have chosen any
				found.LastWrite = time.UnixMilli(p.LastTimestamp).UTC()
				found.IdleMillis = now.UnixMilli() - p.LastTimestamp
			}
		}
	}
	if !found.Marked {
		open--
	}
	if err := l.CheckComplete(stable, high); err != nil {
		found.Loss = err.Error()
	}
	waiting := l.Skips().Count(stable, high)
	found.Partition = Partition{LastStable: stable, HighWatermark: high, Waiting: waiting, Later: open}
	return found, l.LastStable() == stable
}

// coordinatorQuery asks for one transactional id, or for those of some producers, in any state.
type coordinatorQuery struct {
	ID        []byte
	Producers []int64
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
		return t.ID() == id || producers[t.Producer().ID]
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
