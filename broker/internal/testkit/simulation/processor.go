package simulation

import (
	"context"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

const (
	tieredTopic    = "tiered"
	compactedTopic = "compacted"
	// processorID names the group, its static member and the transactional producer.
	processorID      = "processor"
	processorTimeout = 3 * time.Second

	groupKeyType       = 0
	transactionKeyType = 1
)

// transaction is the number of a transaction, from which all that it writes follows.
type transaction int64

// key gives half of all transactions the same key, a quarter the next, and so on. Compaction therefore has much to
// remove, and must keep some very old records.
func (t transaction) key() []byte { return fmt.Append(nil, bits.TrailingZeros64(uint64(t))) }

// value is nil, a tombstone, for every fifth transaction.
func (t transaction) value() []byte {
	if t%5 == 0 {
		return nil
	}
	return fmt.Append(nil, t)
}

// processor acts like a stream processor with exactly-once semantics. Each transaction writes one record to a tiered
// topic and to a compacted one, and commits its number as the offset of a group. After any error the processor starts
// again, and learns from that offset whether its last transaction was committed.
type processor struct {
	run     *run
	rush    chan struct{}
	stop    context.CancelFunc
	running sync.WaitGroup

	mu               sync.Mutex // held for a whole transaction, and by the checks
	session          *session
	started          bool
	groupCoordinator int32
	txnCoordinator   int32
	leaders          map[string]int32
	producer         batch.Producer
	member           string
	generation       int32
	last             transaction
	inDoubt          bool // the commit of last was sent and not acknowledged
	committed        []transaction
}

// startProcessor creates the processor's topics, and returns after its first transaction.
func (r *run) startProcessor() {
	r.create(kafkatest.NewTopic(tieredTopic, 1, replicationFactor,
		"remote.storage.enable", "true", "local.retention.ms", "30000", "segment.ms", "30000"))
	r.create(kafkatest.NewTopic(compactedTopic, 1, replicationFactor,
		"cleanup.policy", "compact", "delete.retention.ms", "30000", "segment.ms", "20000"))
	ctx, stop := context.WithCancel(r.ctx)
	p := &processor{
		run: r, rush: make(chan struct{}, 1), stop: stop, session: r.client.newSession(0), leaders: map[string]int32{},
	}
	r.processor = p
	p.check()
	random := r.fork()
	p.running.Go(func() { p.process(ctx, random) })
}

// process runs transactions until stop ends, and aborts one in four.
func (p *processor) process(stop context.Context, random *rand.Rand) {
	defer p.session.close()
	repeat(stop, random, p.rush, func() {
		p.mu.Lock()
		err := p.transact(random.IntN(4) > 0)
		p.mu.Unlock()
		if err != nil {
			p.run.sleep(retryBackoff)
		}
	})
}

// transact runs the next transaction.
func (p *processor) transact(commit bool) error {
	var steps []func() error
	if !p.started {
		steps = append(steps, p.findNodes, p.initProducer, p.joinGroup, p.resolveLast)
	}
	steps = append(steps, p.heartbeat, p.writeRecords, p.writeOffset, func() error { return p.end(commit) })
	p.started = false
	for _, step := range steps {
		if err := step(); err != nil {
			p.run.journal.printf("the processor starts again after transaction %d: %v", p.last, err)
			return err
		}
	}
	p.started = true
	return nil
}

// call sends a request of the processor, and turns the code in the response into an error.
func call[R kmsg.Response](p *processor, id int32, req kmsg.Request, code func(R) int16) (R, error) {
	resp, err := ask[R](p.run.ctx, p.session, id, processorTimeout, req)
	if err == nil {
		err = refusal(id, code(resp))
	}
	if err != nil {
		return resp, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

func (p *processor) findNodes() (err error) {
	id := p.session.anyNode()
	if p.groupCoordinator, err = p.findCoordinator(id, groupKeyType); err != nil {
		return err
	}
	if p.txnCoordinator, err = p.findCoordinator(id, transactionKeyType); err != nil {
		return err
	}
	m, err := p.session.metadata(p.run.ctx, id)
	if err != nil {
		return err
	}
	for _, topic := range []string{tieredTopic, compactedTopic} {
		p.leaders[topic] = describe(m, &partition{topic: topic}).Leader
		if p.leaders[topic] < 0 {
			return fmt.Errorf("%s knows no leader of %s", hostName(id), topic)
		}
	}
	return nil
}

func (p *processor) findCoordinator(id int32, keyType int8) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKeys = keyType, []string{processorID}
	resp, err := call(p, id, req, func(r *kmsg.FindCoordinatorResponse) int16 { return r.Coordinators[0].ErrorCode })
	if err != nil {
		return -1, err
	}
	return resp.Coordinators[0].NodeID, nil
}

// initProducer ends the open transaction, and fences its requests that are still in flight.
func (p *processor) initProducer() error {
	req := kafkatest.InitProducerIDRequest(new(processorID), -1, -1)
	req.TransactionTimeoutMillis = int32(time.Minute.Milliseconds())
	resp, err := call(p, p.txnCoordinator, req, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	if err != nil {
		return err
	}
	if resp.ProducerID == p.producer.ID && resp.ProducerEpoch < p.producer.Epoch {
		p.run.failf("%w: the producer epoch went back from %d to %d", ErrRecords, p.producer.Epoch, resp.ProducerEpoch)
	}
	p.producer = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	return nil
}

func (p *processor) joinGroup() error {
	join := kafkatest.JoinRequest(processorID, "")
	join.InstanceID = new(processorID)
	joined, err := call(p, p.groupCoordinator, join, func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode })
	if err != nil {
		return err
	}
	p.member, p.generation = joined.MemberID, joined.Generation
	assign := kafkatest.SyncRequest(joined, processorID, "all")
	assign.InstanceID = join.InstanceID
	_, err = call(p, p.groupCoordinator, assign, func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode })
	return err
}

// resolveLast requires the group's offset to be that of the last committed transaction, or of the one in doubt.
func (p *processor) resolveLast() error {
	// A deposed coordinator may still answer with an old offset, but it cannot commit one.
	commit := kafkatest.OffsetCommitRequest(processorID, compactedTopic, 0, int64(p.last))
	commit.MemberID, commit.Generation = p.member, p.generation
	_, err := call(p, p.groupCoordinator, commit, func(r *kmsg.OffsetCommitResponse) int16 {
		return r.Topics[0].Partitions[0].ErrorCode
	})
	if err != nil {
		return err
	}
	fetch := kafkatest.OffsetFetchRequest(processorID, tieredTopic, 0)
	fetch.RequireStable = true
	resp, err := call(p, p.groupCoordinator, fetch, func(r *kmsg.OffsetFetchResponse) int16 {
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	})
	if err != nil {
		return err
	}
	got, want := transaction(resp.Topics[0].Partitions[0].Offset), transaction(-1)
	if p.inDoubt && got == p.last {
		p.committed = append(p.committed, p.last)
	}
	p.inDoubt = false
	if len(p.committed) > 0 {
		want = p.committed[len(p.committed)-1]
	}
	if got != want {
		p.run.failf("%w: the group has the offset %d, but the last committed one is %d", ErrRecords, got, want)
	}
	return nil
}

func (p *processor) heartbeat() error {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = processorID, p.member, p.generation
	_, err := call(p, p.groupCoordinator, req, func(r *kmsg.HeartbeatResponse) int16 { return r.ErrorCode })
	return err
}

// writeRecords begins a transaction. Each has an epoch of its own (KIP-890), so the sequence number is always 0.
func (p *processor) writeRecords() error {
	p.last++
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: -1, Producer: &p.producer, Transactional: true})
	builder.Append(time.Now().UnixMilli(), p.last.key(), p.last.value())
	b, err := builder.Finish(nil)
	p.run.check(err)
	for _, topic := range []string{tieredTopic, compactedTopic} {
		req := kafkatest.ProduceRequest(topic, 0, -1, b)
		req.TransactionID = new(processorID)
		_, err := call(p, p.leaders[topic], req, func(r *kmsg.ProduceResponse) int16 {
			return r.Topics[0].Partitions[0].ErrorCode
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *processor) writeOffset() error {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = processorID, p.producer.ID, p.producer.Epoch
	req.Group, req.MemberID, req.Generation = processorID, p.member, p.generation
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic:      tieredTopic,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: int64(p.last), LeaderEpoch: -1}},
	}}
	_, err := call(p, p.groupCoordinator, req, func(r *kmsg.TxnOffsetCommitResponse) int16 {
		return r.Topics[0].Partitions[0].ErrorCode
	})
	return err
}

func (p *processor) end(commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = processorID, p.producer.ID, p.producer.Epoch
	req.Commit = commit
	resp, err := call(p, p.txnCoordinator, req, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	if err != nil {
		p.inDoubt = commit
		return err
	}
	p.producer = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	if commit {
		p.committed = append(p.committed, p.last)
	}
	return nil
}
