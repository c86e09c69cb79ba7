package txncoord

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/producer"
	"gregor/wire"
)

const (
	// markerTimeout bounds the wait for a marker's sync. It is Kafka's default request.timeout.ms.
	markerTimeout = 30 * time.Second
	// markerPatience is how long a marker that waits for followers may delay the results of the others in its request.
	markerPatience = 500 * time.Millisecond
)

// handleWriteTxnMarkers writes markers for another coordinator, or for an operator who ends a hanging transaction.
//
//   - Each partition has its own result, which is known when its marker is committed. One that waits for its
//     followers gets REQUEST_TIMED_OUT early if that frees the results of others, and is then sent again.
//   - An epoch below the producer's is INVALID_PRODUCER_EPOCH. A coordinator epoch below that of the last marker is
//     TRANSACTION_COORDINATOR_FENCED. A producer without an open transaction gets its marker too.
//   - Apache Kafka's coordinators retry after only a few errors, such as NOT_LEADER_OR_FOLLOWER. After any other they
//     leave the transaction open.
//   - Version 2 has the transaction version. From 2 on, the marker's epoch must be above the transaction's (KIP-890).
//   - With a protocol.AbortCondition, a transaction that has ended or got more records is INVALID_TXN_STATE.
//   - With protocol.EndedTag, a partition reports the records that its marker has ended, even if that times out.
func (c *Coordinator) handleWriteTxnMarkers(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.WriteTxnMarkersRequest)
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	p := &pendingMarkers{wake: req.Wake, resp: resp, only: stillHangs(protocol.AbortCondition(r))}
	p.reportsEnded = protocol.Tagged(&r.UnknownTags, protocol.EndedTag) != nil
	denied := authorizeMarkers(req)
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(r.Markers))
	for i := range r.Markers {
		in, out := &r.Markers[i], &resp.Markers[i]
		out.ProducerID = in.ProducerID
		out.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(in.Topics))
		m := producer.Marker{
			ProducerID: in.ProducerID, Epoch: in.ProducerEpoch, CoordinatorEpoch: in.CoordinatorEpoch,
			Commit: in.Committed, Version: int16(in.TransactionVersion),
		}
		for j := range in.Topics {
			c.markTopic(m, &in.Topics[j], &out.Topics[j], p, denied)
		}
	}
	now := time.Now()
	p.began, p.followerTimeout = now, c.config.CommitTimeout
	if reply, ready := p.Poll(now); ready {
		return reply
	}
	return wire.Reply{Pending: p, Pipeline: true}
}

// markTopic writes a marker to the requested partitions of one topic, unless the request is denied.
func (c *Coordinator) markTopic(
	m producer.Marker, in *kmsg.WriteTxnMarkersRequestMarkerTopic, out *kmsg.WriteTxnMarkersResponseMarkerTopic,
	p *pendingMarkers, denied error,
) {
	out.Topic = in.Topic
	out.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(in.Partitions))
	t := c.config.Catalog.ByName(in.Topic)
	for i, number := range in.Partitions {
		res := (*markerResult)(&out.Partitions[i])
		res.Partition = number
		part, err := replica.Leader(t, number, -1)
		if err = cmp.Or(denied, err); err != nil {
			res.fail(err)
			continue
		}
		w := &requestedMarker{res: res, partition: part, wake: p.wake}
		ended, err := c.appendMarker(part, m, markerOrigin{only: p.only, answers: p.reportsEnded}, w)
		if err != nil {
			res.fail(err)
			continue
		}
		if p.reportsEnded && ended.Known {
			res.UnknownTags.Set(protocol.EndedTag, ended.encode())
		}
		p.markers = append(p.markers, w)
	}
}

// stillHangs returns the condition that a transaction is as an operator has seen it, or nil if seen is.
func stillHangs(seen *protocol.HangingAbort) func(log.ProducerInfo) bool {
	if seen == nil {
		return nil
	}
	return func(state log.ProducerInfo) bool {
		return *seen == protocol.HangingAbort{StartOffset: state.TxnFirstOffset, LastSequence: state.LastSequence}
	}
}

// pendingMarkers is a WriteTxnMarkers that waits until its markers are committed and groups have applied theirs. The
// producer may begin its next transaction after the response, and the marker must not commit the offsets of that one.
type pendingMarkers struct {
	wake    func()
	resp    *kmsg.WriteTxnMarkersResponse
	markers []*requestedMarker // in flight
	only    func(log.ProducerInfo) bool

	reportsEnded bool // the request has protocol.EndedTag

	began           time.Time
	followerTimeout time.Duration
	firstSuccess    time.Time // zero until a marker is committed
	deadline        time.Time // of the next Poll
}

// Poll implements wire.Pending.
func (p *pendingMarkers) Poll(now time.Time) (wire.Reply, bool) {
	p.markers = slices.DeleteFunc(p.markers, func(m *requestedMarker) bool {
		done, err := p.outcome(m, now)
		if done {
			m.res.fail(err)
		}
		if done && err == nil && p.firstSuccess.IsZero() {
			p.firstSuccess = now
		}
		return done
	})
	if len(p.markers) > 0 {
		p.deadline = now.Add(markerPatience)
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(p.resp)}, true
}

// outcome reports whether the request is done waiting for a marker, and with what result.
func (p *pendingMarkers) outcome(m *requestedMarker, now time.Time) (done bool, err error) {
	if end := m.end.Load(); end != nil {
		return true, *end
	}
	waited := now.Sub(p.began)
	if !m.partition.Leadership().Replicated() {
		return waited >= markerTimeout, kerr.RequestTimedOut
	}
	if m.partition.CheckMinISR() != nil {
		return true, kerr.NotEnoughReplicasAfterAppend
	}
	delaysOthers := !p.firstSuccess.IsZero() && now.Sub(p.firstSuccess) >= markerPatience
	return delaysOthers || waited >= p.followerTimeout, kerr.RequestTimedOut
}

// Deadline implements wire.Pending.
func (p *pendingMarkers) Deadline() time.Time { return p.deadline }

// Cancel implements wire.Pending. The markers stay written.
func (p *pendingMarkers) Cancel() {}

// requestedMarker receives the outcome of one marker of the request.
type requestedMarker struct {
	res       *markerResult
	partition *replica.Partition
	wake      func()
	end       atomic.Pointer[error] // nil while in flight
}

// Stored implements coordinator.Waiter.
func (m *requestedMarker) Stored(_ uint64, err *kerr.Error) {
	var end error
	switch err {
	case nil:
	case kerr.NotCoordinator: // this broker has lost the partition
		end = kerr.NotLeaderForPartition
	default:
		end = err
	}
	m.end.Store(&end)
	m.wake()
}

type markerResult kmsg.WriteTxnMarkersResponseMarkerTopicPartition

func (r *markerResult) fail(err error) { r.ErrorCode = kafkaerr.Code(err) }
