package produce

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/registry/validation"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/diskspace"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/topickey"
	"gregor/log"
	"gregor/log/batch"
	"gregor/wire"
)

// The first versions of Produce with a feature.
const (
	batchVersion         = 3 // record batches instead of message sets
	storageErrorVersion  = 4 // the client understands KAFKA_STORAGE_ERROR
	zstdVersion          = 7
	leaderHintVersion    = 10
	abortableVersion     = 11 // the client understands TRANSACTION_ABORTABLE
	addPartitionsVersion = 12 // the request adds its partitions to the transaction
	topicIDVersion       = 13
)

// Config is what a Handler needs.
type Config struct {
	Catalog      *replica.Catalog
	Brokers      leaderhint.Brokers
	Transactions *txncoord.Coordinator
	Conversions  *conversion.Counter
	DiskAlarm    *replica.DiskAlarm
	Disks        *diskspace.Guard
	Refusals     *refusal.Log
	// Now is the wall clock for record timestamps.
	Now func() time.Time
	// CountTraffic turns on the counters in replica.Topic.Traffic.
	CountTraffic bool
	// Workspace bounds the memory of codecs. Nil is no bound.
	Workspace *workspace.Pool
	// Schemas is nil while the schema registry is off.
	Schemas *validation.Validator
}

// Handler serves Produce.
type Handler struct {
	config        Config
	checkers      sync.Pool // of *batch.Checker
	largeCheckers sync.Pool // see maxSmallDecoder
	converters    sync.Pool // of *batch.Converter
	readers       sync.Pool // of *batch.Reader
	setBuilders   sync.Pool // of *setBuilder
}

// New returns a Handler.
func New(c Config) *Handler {
	h := &Handler{config: c}
	h.checkers.New = func() any { return new(batch.Checker) }
	h.largeCheckers.New = h.checkers.New
	h.converters.New = func() any { return new(batch.Converter) }
	h.readers.New = func() any { return new(batch.Reader) }
	h.setBuilders.New = func() any { return new(setBuilder) }
	return h
}

// Routes returns the route of Produce.
func (h *Handler) Routes() []api.Route {
	return []api.Route{{Key: kmsg.Produce, MaxVersion: 13, Handle: h.handle, Precheck: h.precheck}}
}

// request is a Produce request in progress.
type request struct {
	api.Request
	body     *kmsg.ProduceRequest
	txn      transaction
	stopping <-chan struct{} // closed when the broker stops
	slot     *wire.Deferred  // nil if the connection does not commit for this request
	conn     *wire.ConnInfo  // nil for a request from inside the broker, which is never pipelined
	waits    []commitWait    // the batches that the response must wait for
}

func (h *Handler) handle(ctx context.Context, in api.Request) wire.Reply {
	body := in.Body.(*kmsg.ProduceRequest)
	req := request{Request: in, body: body, txn: h.transactionOf(in, body), stopping: ctx.Done()}
	if in.Deferred != nil {
		req.conn = in.Conn
	}
	if guard := req.txn.guard; guard != nil && guard.NeedsPrepare() {
		return h.produceWhenPrepared(req)
	}
	req.slot = in.Deferred
	return h.produce(&req)
}

// produce appends the batches of a request and responds as its acks ask.
func (h *Handler) produce(req *request) wire.Reply {
	p := newPendingCommit(req.body)
	resp := &p.resp
	req.waits = p.waits
	failed := h.appendAll(req, resp)
	req.yieldAfterDecompressing()
	switch {
	case req.body.Acks == 0 && failed != nil:
		return wire.Reply{Close: fmt.Sprintf("produce with acks 0 failed: %v", failed)}
	case req.body.Acks == 0:
		return wire.Reply{Silent: true}
	case len(req.waits) == 0:
		return h.respond(req.Request.Request, resp)
	}
	// The timeout limits only the wait. The batches stay written when it passes.
	now, timeout := time.Now(), time.Duration(max(req.body.TimeoutMillis, 0))*time.Millisecond
	p.handler, p.req, p.waits = h, req.Request.Request, req.waits
	p.wake, p.stopping, p.deadline = req.Wake, req.stopping, now.Add(timeout)
	// After a deferred commit the connection polls by itself, and will mostly find nothing left to watch.
	if !req.slot.Filled() {
		if reply, ready := p.Poll(now); ready {
			return reply
		}
	}
	return wire.Reply{Pending: p, Pipeline: true}
}

// appendAll appends to every partition and fills in resp. It returns one of the failures, for acks=0.
func (h *Handler) appendAll(req *request, resp *kmsg.ProduceResponse) (failed error) {
	if guard := req.txn.guard; guard != nil {
		guard.Begin()
		defer guard.End()
	}
	r := req.body
	prechecks, _ := req.Prechecked.(*precheck)
	number := 0 // of the partition within the request
	for i := range r.Topics {
		in, out := &r.Topics[i], &resp.Topics[i]
		out.Topic, out.TopicID = in.Topic, in.TopicID
		t, err := h.findTopic(req, in)
		for j := range in.Partitions {
			res := &out.Partitions[j]
			res.Default()
			res.Partition = in.Partitions[j].Partition
			prechecked := prechecks.take(&in.Partitions[j])
			appendErr := err
			if err == nil {
				mode := appendMode{followsRefusal: req.followsRefusal(in, &in.Partitions[j])}
				if req.Spilled != nil {
					appendErr = h.appendSpilled(req, t, in.Partitions[j], number, mode, res)
				} else {
					appendErr = h.appendPartition(req, t, &in.Partitions[j], prechecked, mode, res)
				}
			}
			req.noteResult(in, &in.Partitions[j], appendErr)
			if appendErr != nil {
				h.report(req, in, in.Partitions[j].Records, req.recordsSize(&in.Partitions[j], number), appendErr)
				setError(res, appendErr)
				if r.Version < storageErrorVersion && res.ErrorCode == kerr.KafkaStorageError.Code {
					res.ErrorCode = kerr.NotLeaderForPartition.Code // which old clients retry on
				}
				failed = appendErr
			} else {
				h.config.Refusals.Wrote(req.Request, t.Name)
			}
			number++
		}
	}
	return failed
}

// findTopic returns the topic of one entry, after the checks that apply to all its partitions.
func (h *Handler) findTopic(req *request, in *kmsg.ProduceRequestTopic) (*replica.Topic, error) {
	r := req.body
	t, unknown := h.lookup(r.Version, in.Topic, in.TopicID)
	if err := req.authorize(in, t); err != nil {
		return nil, err
	}
	if r.Acks < -1 || r.Acks > 1 {
		return nil, fmt.Errorf("acks is %d, allowed are -1, 0 and 1: %w", r.Acks, kerr.InvalidRequiredAcks)
	}
	if t == nil {
		return nil, unknown
	}
	if t.Internal && (req.ClientID != "__admin_client" || !systemtopic.Named(t.Name).ClientsMayWrite) {
		return nil, fmt.Errorf("topic %s is internal: %w", t.Name, kerr.InvalidTopicException)
	}
	return t, nil
}

// authorize checks the right to write to the topic of one entry. t is nil if that does not exist.
func (req *request) authorize(in *kmsg.ProduceRequestTopic, t *replica.Topic) error {
	switch {
	case req.Unrestricted():
		return nil
	case req.txn.denied != nil:
		return req.txn.denied
	case req.Version < topicIDVersion:
		return req.Check(api.Write, api.Topic(in.Topic))
	case t == nil:
		return nil // an unknown id has no name that a rule could apply to
	}
	return req.CheckTopicID(api.Write, t.Name, t.ID)
}

// lookup finds a topic by id or by name. It also returns the error that applies if the topic is nil.
func (h *Handler) lookup(version int16, name string, id [16]byte) (*replica.Topic, *kerr.Error) {
	if version >= topicIDVersion {
		return h.config.Catalog.ByID(id), kerr.UnknownTopicID
	}
	return h.config.Catalog.ByName(name), kerr.UnknownTopicOrPartition
}

// appendPartition appends the records for one partition, and fills in res on success. prechecked may be nil.
func (h *Handler) appendPartition(
	req *request, t *replica.Topic, in *kmsg.ProduceRequestTopicPartition, prechecked *precheckedBatch,
	mode appendMode, res *result,
) error {
	r := req.body
	part := t.Partition(in.Partition)
	if part == nil {
		return kerr.UnknownTopicOrPartition
	}
	if err := h.checkWritable(part, len(in.Records), r.Acks == -1, &req.Request); err != nil {
		if errors.Is(err, kerr.NotEnoughReplicas) {
			res.LogStartOffset = part.Log.StartOffset()
		}
		return err
	}
	var appended log.Appended
	var err error
	switch {
	case t.Config().Restoring:
		appended, err = h.appendRestored(part, in.Records, r.Version < zstdVersion)
	case r.Version < batchVersion:
		appended, err = h.appendSet(part, in.Records, &req.txn)
	case prechecked == nil || prechecked.conf != t.Config():
		mode.deferred = req.defers(part)
		appended, err = h.appendBatch(part, in.Records, r.Version < zstdVersion, &req.txn, mode)
	case prechecked.err != nil:
		err = prechecked.err
	default:
		mode.deferred = req.defers(part)
		appended, err = h.appendChecked(part, prechecked.conf, in.Records, prechecked.header, &req.txn, mode)
	}
	if err != nil {
		if reportsLogStart(err) {
			res.LogStartOffset = part.Log.StartOffset()
		}
		return err
	}
	h.noteConverted(req.Request, t, in.Records, appended)
	h.countTraffic(req.Meter(), t, appended, in.Records)
	res.BaseOffset = appended.BaseOffset
	res.LogAppendTime = -1
	// For a duplicate Kafka sends the timestamp of the stored batch, whatever the topic's timestamp type.
	if appended.Duplicate || t.Config().TimestampType == config.LogAppendTime && appended.LastOffset >= 0 {
		res.LogAppendTime = appended.Timestamp
	}
	res.LogStartOffset = part.Log.StartOffset()
	return req.acknowledge(part, appended, res)
}

// defers offers the log of p to the connection, and reports whether the connection will call Log.Commit on it. The
// requests that arrive together then share one sync.
func (req *request) defers(p *replica.Partition) bool {
	if req.body.Acks != -1 {
		return false
	}
	logDir, _ := filepath.Split(p.Log.Dir())
	if p.Leadership().Replicated() {
		return req.slot.Offer(logDir, replicatedLog{p.Log})
	}
	return req.slot.Offer(logDir, p.Log)
}

// replicatedLog declines the connection's goroutine for its commit, because its followers should get the next requests
// meanwhile.
type replicatedLog struct{ log *log.Log }

func (r replicatedLog) Commit(bool) { r.log.Commit(false) }

// checkWritable returns why size bytes cannot be appended to p now. The sender, which is nil for the broker's own
// batches, decides which topics the error for a full disk may name.
func (h *Handler) checkWritable(p *replica.Partition, size int, acksAll bool, sender *api.Request) error {
	// Every client retries this code, so producers can move here before the promotion.
	if err := p.Topic.CheckNotMirror(kerr.NotLeaderForPartition); err != nil {
		return err
	}
	if err := p.CheckOpen(p.Topic.Config().Writable, topickey.WriteEnabled); err != nil {
		return err
	}
	if err := p.CheckLeader(); err != nil {
		return err
	}
	if err := checkNotHidden(p.Topic, sender); err != nil {
		return err
	}
	if err := h.checkNotRegistry(p.Topic); err != nil {
		return err
	}
	if acksAll {
		if err := p.CheckMinISR(); err != nil {
			return err
		}
	}
	if p.Topic.Config().Restoring {
		if err := h.config.Disks.AdmitRestored(p, size); err != nil {
			return err
		}
	}
	switch stop := h.config.Disks.Admit(p, size); {
	case stop == nil:
		return nil
	case sender == nil:
		return stop.Err()
	default:
		return stop.ErrFor(*sender)
	}
}

// countTraffic counts what was appended for its topic, and for its writer unless that is nil.
func (h *Handler) countTraffic(writer *activity.Meter, t *replica.Topic, appended log.Appended, records []byte) {
	if appended.LastOffset < 0 || appended.Duplicate {
		return
	}
	count := appended.LastOffset - appended.BaseOffset + 1
	if t.Config().Restoring {
		count = countRestored(records)
	}
	writer.Wrote(t.Name, int64(len(records)), count)
	if h.config.CountTraffic {
		t.Traffic.ProducedRecords.Add(count)
		t.Traffic.ProducedBytes.Add(int64(len(records)))
	}
}

// acknowledge decides whether the response has to wait for an appended batch.
func (req *request) acknowledge(part *replica.Partition, appended log.Appended, res *result) error {
	if appended.LastOffset < 0 {
		return nil
	}
	// acks=0 counts as acknowledged too: in Kafka the next request on the same connection finds the records. While
	// leadership is about to move, acks=1 waits like acks=all, so that the next leader has all that was acknowledged.
	if acks := req.body.Acks; acks != -1 && (part.Acknowledge(appended.LastOffset+1) || acks == 0) {
		return nil
	}
	committed, err := part.Committed(appended)
	if err == nil && !committed {
		req.waits = append(req.waits, commitWait{partition: part, appended: appended, res: res})
	}
	return err
}
