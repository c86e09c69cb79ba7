package recordview

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/keyhash"
	"gregor/log/batch"
)

const (
	// produceVersion names topics and has error messages. A leader that runs Apache Kafka 2.8 understands it too.
	produceVersion = 9
	// maxFraming is the most that the lengths and deltas of a record take, and maxHeaderFraming those of a header.
	maxFraming, maxHeaderFraming = 36, 10
	// requestCopies is how often a request is copied on its way to the leader's log.
	requestCopies = 6
)

// NewRecord is a record to write.
type NewRecord struct {
	Partition  *int32 // nil leaves the choice to the key
	Timestamp  time.Time
	Key, Value []byte // nil is null
	Headers    []batch.RecordHeader
}

func (r *NewRecord) maxSize() int {
	n := maxFraming + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += maxHeaderFraming + len(h.Key) + len(h.Value)
	}
	return n
}

// Status is what became of a NewRecord.
type Status string

// The statuses. A record whose status is Unknown may be in the log, so sending it again may write it twice.
const (
	Written    Status = "written"
	NotWritten Status = "not_written"
	Unknown    Status = "unknown"
)

// Result is what became of one NewRecord.
type Result struct {
	Status    Status
	Partition int32
	Offset    int64 // if Written
	Timestamp int64 // if Written
	Err       error // unless Written
	// Split is set for the first record that may have gone to another partition than earlier ones with its key.
	Split *keyhash.Routing
}

// Target is a topic that a user may write to.
type Target struct {
	Partitioner keyhash.Hash // Default follows the topic's other producers

	caller       relay.Caller
	layout       layout
	requestBytes int
}

// NewTarget checks that the user may write to a topic, so that a request can be refused before its body is read. A
// Produce request takes no more batches once it has requestBytes, which must be positive.
func NewTarget(ctx context.Context, c relay.Caller, topic string, requestBytes int) (Target, error) {
	l, err := layoutOf(ctx, c, topic, toProduce)
	return Target{caller: c, layout: l, requestBytes: requestBytes}, err
}

// Topic returns the topic's name.
func (t Target) Topic() string { return t.layout.Topic }

// MaxMessageBytes returns the topic's max.message.bytes.
func (t Target) MaxMessageBytes() int { return t.layout.MaxMessageBytes }

// ProduceMemory estimates what Produce allocates at a time for records of so many bytes.
func (t Target) ProduceMemory(size int) int {
	return requestCopies * min(size, t.requestBytes+t.MaxMessageBytes())
}

// queue is the records that are still to be written to one partition, as indexes in their order.
type queue struct {
	partition int32
	records   []int
	inFlight  int // how many of them the current batch has
}

// production is a call of Produce. Each record belongs to the goroutine of one leader.
type production struct {
	Target
	records  []NewRecord
	results  []Result
	deadline time.Time
}

// Produce writes records and returns a result for each, when all are committed or after the timeout. The records of a
// partition keep their order: once one of them fails, the later ones are not sent.
//
// A record with a key goes where the Partitioner puts it, and fails if that partition is closed, because in
// another one it would lose its order. The records without a key go to one partition that is open and has a leader.
func (t Target) Produce(ctx context.Context, records []NewRecord, timeout time.Duration) []Result {
	now := time.Now()
	p := production{Target: t, records: records, results: make([]Result, len(records)), deadline: now.Add(timeout)}
	// The leader's own answer to a timeout says more than ours, so it gets time to arrive.
	ctx, cancel := context.WithDeadline(ctx, p.deadline.Add(relay.GatherTimeout))
	defer cancel()

	routing := t.route(ctx, records, timeout)
	anyPartition := sync.OnceValue(t.anyPartition)
	queues, byLeader := map[int32]*queue{}, map[int32][]*queue{}
	for i, r := range records {
		result := &p.results[i]
		*result = Result{Status: NotWritten, Timestamp: r.Timestamp.UnixMilli()}
		if r.Timestamp.IsZero() {
			result.Timestamp = now.UnixMilli()
		}
		switch {
		case r.Partition != nil:
			result.Partition = *r.Partition
		case r.Key != nil:
			result.Partition = routing.Partition(r.Key, len(t.layout.Leaders))
		default:
			result.Partition = anyPartition()
		}
		if result.Err = t.checkWritable(result.Partition); result.Err != nil {
			continue
		}
		q := queues[result.Partition]
		if q == nil {
			q = &queue{partition: result.Partition}
			leader := t.layout.Leaders[q.partition]
			queues[q.partition], byLeader[leader] = q, append(byLeader[leader], q)
		}
		q.records = append(q.records, i)
	}
	if i := t.firstSplit(routing, records); i >= 0 {
		p.results[i].Split = &routing
	}
	var calls []func() error
	for leader, queues := range byLeader {
		calls = append(calls, func() error { p.drain(ctx, leader, queues); return nil })
	}
	_ = relay.Together(calls...) // each result has its own error
	return p.results
}

// anyPartition returns a partition that takes records or, if none does, one whose error says why.
func (t Target) anyPartition() int32 {
	for _, partition := range rand.Perm(len(t.layout.Leaders)) {
		if t.checkWritable(int32(partition)) == nil {
			return int32(partition)
		}
	}
	return 0
}

func (t Target) checkWritable(partition int32) error {
	if err := t.layout.checkPartition(partition); err != nil {
		return err
	}
	if why, closed := t.layout.Closed[partition]; closed {
		return kafkaerr.New(kerr.NotLeaderForPartition, "%s", why)
	}
	if t.layout.Leaders[partition] == replica.NoLeader {
		return t.layout.noLeader(partition)
	}
	return nil
}

// drain writes the queues of one leader. A request has one batch for each partition, so it takes several if the records
// of a partition exceed max.message.bytes together, or the batches exceed requestBytes.
func (p *production) drain(ctx context.Context, leader int32, queues []*queue) {
	for len(queues) > 0 {
		topic := kmsg.ProduceRequestTopic{Topic: p.layout.Topic}
		for size := 0; size < p.requestBytes && len(topic.Partitions) < len(queues); {
			q := queues[len(topic.Partitions)]
			part := kmsg.ProduceRequestTopicPartition{Partition: q.partition, Records: p.nextBatch(q)}
			topic.Partitions, size = append(topic.Partitions, part), size+len(part.Records)
		}
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.Topics = produceVersion, -1, []kmsg.ProduceRequestTopic{topic}
		req.TimeoutMillis = int32(max(1, time.Until(p.deadline).Milliseconds()))
		resp, err := relay.Send[*kmsg.ProduceResponse](ctx, p.caller, leader, req)

		answers := make(map[int32]*kmsg.ProduceResponseTopicPartition)
		if err == nil && len(resp.Topics) == 1 {
			for i, answer := range resp.Topics[0].Partitions {
				answers[answer.Partition] = &resp.Topics[0].Partitions[i]
			}
		}
		for _, q := range queues {
			switch answer := answers[q.partition]; {
			case q.inFlight == 0: // left for a later request
			case err != nil:
				p.fail(q, Unknown, err)
			case answer == nil:
				p.fail(q, Unknown, fmt.Errorf("the response of broker %d lacks partition %d", leader, q.partition))
			default:
				p.settle(q, answer)
			}
			if len(q.records) > 0 && (ctx.Err() != nil || time.Now().After(p.deadline)) {
				p.fail(q, NotWritten, kafkaerr.New(kerr.RequestTimedOut, "the time was up before it was sent"))
			}
		}
		queues = slices.DeleteFunc(queues, func(q *queue) bool { return len(q.records) == 0 })
	}
}

// nextBatch returns a batch of the first records of q. A record that is too large goes alone, for the leader to refuse.
func (p *production) nextBatch(q *queue) []byte {
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: replica.NoEpoch})
	for _, i := range q.records {
		r := &p.records[i]
		if builder.Len() > 0 && batch.HeaderSize+builder.Size()+r.maxSize() > p.layout.MaxMessageBytes {
			break
		}
		builder.Append(p.results[i].Timestamp, r.Key, r.Value, r.Headers...)
	}
	q.inFlight = builder.Len()
	built, _ := builder.Finish(nil) // cannot fail: it has records, in order, and no codec
	return built
}

func (p *production) settle(q *queue, answer *kmsg.ProduceResponseTopicPartition) {
	if err := relay.ErrorOf(answer.ErrorCode, answer.ErrorMessage); err != nil {
		sent := q.records[:q.inFlight]
		p.fail(q, statusAfter(kafkaerr.Of(err)), err)
		p.blame(sent, answer.ErrorRecords, kafkaerr.Of(err))
		return
	}
	for n, i := range q.records[:q.inFlight] {
		result := &p.results[i]
		result.Status, result.Offset = Written, answer.BaseOffset+int64(n)
		if answer.LogAppendTime >= 0 {
			result.Timestamp = answer.LogAppendTime
		}
	}
	q.records, q.inFlight = q.records[q.inFlight:], 0
}

// blame gives the records of a rejected batch the leader's reasons, which count records in the batch and not in the
// user's request.
func (p *production) blame(sent []int, bad []kmsg.ProduceResponseTopicPartitionErrorRecord, code *kerr.Error) {
	bad = slices.DeleteFunc(bad, func(e kmsg.ProduceResponseTopicPartitionErrorRecord) bool {
		return e.ErrorMessage == nil || e.RelativeOffset < 0 || int(e.RelativeOffset) >= len(sent)
	})
	if len(bad) == 0 {
		return
	}
	along := kafkaerr.New(code, "it was rejected along with records[%d]: %s",
		sent[bad[0].RelativeOffset], *bad[0].ErrorMessage)
	for _, i := range sent {
		p.results[i].Err = along
	}
	for _, e := range bad {
		p.results[sent[e.RelativeOffset]].Err = kafkaerr.New(code, "%s", *e.ErrorMessage)
	}
}

// fail gives up on a queue. The status is that of the records in flight.
func (p *production) fail(q *queue, status Status, err error) {
	for n, i := range q.records {
		switch result := &p.results[i]; {
		case n < q.inFlight:
			result.Status, result.Err = status, err
		case q.inFlight > 0:
			result.Err = kafkaerr.New(kafkaerr.Of(err),
				"it was not sent, because an earlier record of its partition failed")
		default:
			result.Err = err
		}
	}
	q.records = nil
}

// statusAfter tells the errors that come before the append from those that can also come after it. The latter include
// NOT_LEADER_OR_FOLLOWER, since leadership can end while a batch waits for the followers.
func statusAfter(k *kerr.Error) Status {
	switch k {
	case kerr.TopicAuthorizationFailed, kerr.InvalidTopicException, kerr.MessageTooLarge, kerr.RecordListTooLarge,
		kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.CorruptMessage, kerr.UnsupportedForMessageFormat,
		kerr.NotEnoughReplicas, kerr.PolicyViolation:
		return NotWritten
	}
	return Unknown
}
