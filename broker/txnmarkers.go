package broker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/log"
	"gregor/log/producer"
	"gregor/wire"
)

// WriteTxnMarkers (key 27), versions 0 to 2: a transaction coordinator, or an operator who ends a hanging transaction, writes markers.
//
//   - Each partition is answered by itself, when its marker is durable.
//   - An epoch below the producer's is INVALID_PRODUCER_EPOCH, a coordinator epoch below that of the last marker TRANSACTION_COORDINATOR_FENCED. A
//     producer that has no open transaction gets its marker too.
//   - Apache Kafka's coordinators repeat a marker after few errors, NOT_LEADER_OR_FOLLOWER among them, and leave the transaction open after others.
//   - Version 2 has the transaction version: from 2 on the marker's epoch must be newer than the transaction's (KIP-890).

// markerTimeout is how long a marker's sync is waited for: Kafka's request.timeout.ms.
const markerTimeout = 30 * time.Second

func (b *Broker) handleWriteTxnMarkers(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.WriteTxnMarkersRequest)
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	p := &pendingMarkers{wake: req.Wake, resp: resp}
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(r.Markers))
	for i := range r.Markers {
		in, out := &r.Markers[i], &resp.Markers[i]
		out.ProducerID = in.ProducerID
		out.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(in.Topics))
		m := producer.Marker{ProducerID: in.ProducerID, Epoch: in.ProducerEpoch, CoordinatorEpoch: in.CoordinatorEpoch, Commit: in.Committed,
			Version: int16(in.TransactionVersion)}
		for j := range in.Topics {
			b.markTopic(m, &in.Topics[j], &out.Topics[j], p)
		}
	}
	now := time.Now()
	p.deadline = now.Add(markerTimeout)
	if reply, ready := p.Poll(now); ready {
		return reply
	}
	return wire.Reply{Pending: p, Pipeline: true}
}

// markTopic writes a marker into partitions of one topic.
func (b *Broker) markTopic(m producer.Marker, in *kmsg.WriteTxnMarkersRequestMarkerTopic, out *kmsg.WriteTxnMarkersResponseMarkerTopic, p *pendingMarkers) {
	out.Topic = in.Topic
	out.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(in.Partitions))
	t := b.catalog.ByName(in.Topic)
	for i, number := range in.Partitions {
		res := (*markerResult)(&out.Partitions[i])
		res.Partition = number
		part, err := replica.Leader(t, number, -1)
		if err != nil {
			res.fail(err)
			continue
		}
		asked := &askedMarker{res: res, wake: p.wake}
		if _, err := b.appendMarker(part, m, asked); err != nil {
			res.fail(err)
			continue
		}
		p.markers = append(p.markers, asked)
	}
}

// pendingMarkers is a WriteTxnMarkers that waits for its markers to be durable, and for groups to know of theirs: the producer may begin its next
// transaction when it is answered, and the offsets of that one are not those that the marker ends.
type pendingMarkers struct {
	wake     func()
	resp     *kmsg.WriteTxnMarkersResponse
	deadline time.Time
	markers  []*askedMarker
}

// Poll implements wire.Pending.
func (p *pendingMarkers) Poll(now time.Time) (wire.Reply, bool) {
	for ; len(p.markers) > 0; p.markers = p.markers[1:] {
		m := p.markers[0]
		switch end := m.end.Load(); {
		case end != nil:
			m.res.fail(*end)
		case now.Before(p.deadline):
			return wire.Reply{}, false
		default:
			m.res.fail(kerr.RequestTimedOut)
		}
	}
	return wire.Reply{Body: wire.Message(p.resp)}, true
}

// Deadline implements wire.Pending.
func (p *pendingMarkers) Deadline() time.Time { return p.deadline }

// Cancel implements wire.Pending. The markers stand.
func (p *pendingMarkers) Cancel() {}

// askedMarker is one of them. It is the owner of the marker's write.
type askedMarker struct {
	res  *markerResult
	wake func()
	end  atomic.Pointer[error] // how it ended, nil until then
}

// stored implements writer.
func (m *askedMarker) stored(_ uint64, refused *kerr.Error) {
	var end error
	switch refused {
	case nil:
	case kerr.NotCoordinator: // the partition went away
		end = kerr.NotLeaderForPartition
	default:
		end = refused
	}
	m.end.Store(&end)
	m.wake()
}

// markerResult is a partition's answer.
type markerResult kmsg.WriteTxnMarkersResponseMarkerTopicPartition

func (r *markerResult) fail(err error) { r.ErrorCode = kafkaerr.Code(err) }

// appendMarker writes the marker that ends a producer's transaction in p, or says why it may not be written. It is durable, and seen by
// read_committed consumers, when the high watermark has passed it; then groups are told, when it is theirs, and mark, unless it is nil.
func (b *Broker) appendMarker(p *replica.Partition, m producer.Marker, mark writer) (log.Appended, error) {
	if err := p.CheckLeader(); err != nil {
		return log.Appended{}, err
	}
	if m.ProducerID < 0 || m.Epoch < 0 {
		return log.Appended{}, kerr.InvalidProducerEpoch
	}
	p.Verifications.Mu.Lock()
	defer p.Verifications.Mu.Unlock()
	appended, err := b.writeMarker(p, m, mark)
	b.diskAlarm.NoteAppend(err)
	if err == nil {
		delete(p.Verifications.ByProducer, m.ProducerID)
	}
	return appended, err
}

// writeMarker writes it and sees to it that it is followed. What is verified is locked.
func (b *Broker) writeMarker(p *replica.Partition, m producer.Marker, mark writer) (log.Appended, error) {
	if p.Topic.Name == replica.OffsetsTopic {
		// Groups must hear of it, so they must be there.
		of := b.groups.heldFor(p)
		if of == nil {
			return log.Appended{}, errGroupsAway
		}
		return of.appendMarker(m, mark)
	}
	appended, err := p.Log.AppendMarker(m, p.LeaderEpoch())
	if err == nil && mark != nil {
		watcher := &stateLog{broker: b, loop: &b.txns.stateLoop, part: p}
		watcher.follow(flying{owner: mark, last: appended.LastOffset})
	}
	return appended, err
}
