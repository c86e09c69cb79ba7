package transactions

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/txn"
	"gregor/log/producer"
)

const (
	// unknownLeader stands for the leader of a partition that is not in the catalog.
	unknownLeader = -1
	// maxMarkers limits the markers in one request.
	maxMarkers = 10_000
)

// markerQueue holds the markers for partitions that other brokers lead. Each broker gets one WriteTxnMarkers at a time,
// with all that is waiting for it. After a failure the transaction asks again, and the leader is looked up anew.
type markerQueue struct {
	mu      sync.Mutex
	waiting map[int32][]remoteMarker
	busy    map[int32]bool // a goroutine is sending to this broker
}

type remoteMarker struct {
	*markerWaiter
	marker producer.Marker
}

// sendMarker queues a marker for a broker.
func (c *Coordinator) sendMarker(to int32, m remoteMarker) {
	q := &c.markers
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting[to] = append(q.waiting[to], m)
	if !q.busy[to] {
		q.busy[to] = true
		c.Go(func(ctx context.Context) { c.sendMarkers(ctx, to) })
	}
}

// next removes the markers for a broker's next request. If there are none, the sending goroutine must end.
func (q *markerQueue) next(to int32) []remoteMarker {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.waiting[to]
	if len(all) == 0 {
		delete(q.busy, to)
		return nil
	}
	n := min(len(all), maxMarkers)
	if q.waiting[to] = all[n:]; n == len(all) {
		delete(q.waiting, to)
	}
	return all[:n]
}

// sendMarkers sends requests until the broker's queue is empty.
func (c *Coordinator) sendMarkers(ctx context.Context, to int32) {
	for markers := c.markers.next(to); len(markers) > 0 && ctx.Err() == nil; markers = c.markers.next(to) {
		if to == unknownLeader {
			c.resolveUnknown(ctx, markers)
			continue
		}
		result, err := c.requestMarkers(ctx, to, markers)
		if err != nil && c.warnings.Allow() {
			c.config.Logger.Warn("transaction markers could not be sent and are tried again",
				"broker", to, "markers", len(markers), "error", err)
		}
		for i := range markers {
			m := &markers[i]
			code, answered := result[m.key()]
			if !answered {
				code = kerr.NotLeaderForPartition.Code
			}
			m.Stored(0, c.markerOutcome(m, to, code))
		}
	}
}

// resolveUnknown looks in the metadata for partitions that are not in the catalog. One that is not there either has
// been deleted and needs no marker; the others are retried.
func (c *Coordinator) resolveUnknown(ctx context.Context, markers []remoteMarker) {
	counts := make(map[string]int)
	for i := range markers {
		m := &markers[i]
		n, asked := counts[m.at.Topic]
		if !asked {
			var err error
			if n, err = c.config.PartitionCount(ctx, m.at.Topic); err != nil {
				n = int(m.at.Number) + 1 // assume that it exists
			}
			counts[m.at.Topic] = n
		}
		if int(m.at.Number) < n {
			m.Stored(0, kerr.UnknownTopicOrPartition)
		} else {
			m.Stored(0, nil)
		}
	}
}

// markerKey identifies a marker in a response.
type markerKey struct {
	producer int64
	at       txn.Partition
}

func (m *remoteMarker) key() markerKey { return markerKey{m.marker.ProducerID, m.at} }

// requestMarkers sends one request and returns the error codes. A marker without a code was not written.
func (c *Coordinator) requestMarkers(
	ctx context.Context, to int32, markers []remoteMarker,
) (map[markerKey]int16, error) {
	kresp, err := c.config.Peers.Request(ctx, to, markersRequest(markers))
	if err != nil {
		return nil, err
	}
	resp, ok := kresp.(*kmsg.WriteTxnMarkersResponse)
	if !ok {
		return nil, fmt.Errorf("broker %d answers with a %T", to, kresp)
	}
	result := make(map[markerKey]int16, len(markers))
	for i := range resp.Markers {
		for j := range resp.Markers[i].Topics {
			t := &resp.Markers[i].Topics[j]
			for _, p := range t.Partitions {
				at := txn.Partition{Topic: t.Topic, Number: p.Partition}
				result[markerKey{resp.Markers[i].ProducerID, at}] = p.ErrorCode
			}
		}
	}
	return result, nil
}

// markersRequest builds a request with one entry for each producer, as Kafka does.
func markersRequest(markers []remoteMarker) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	entries := make(map[producer.Marker]int)
	for i := range markers {
		m := markers[i].marker
		n, ok := entries[m]
		if !ok {
			n = len(req.Markers)
			entries[m] = n
			one := kmsg.NewWriteTxnMarkersRequestMarker()
			one.ProducerID, one.ProducerEpoch = m.ProducerID, m.Epoch
			one.CoordinatorEpoch, one.Committed = m.CoordinatorEpoch, m.Commit
			one.TransactionVersion = int8(m.Version)
			req.Markers = append(req.Markers, one)
		}
		addMarker(&req.Markers[n], markers[i].at)
	}
	return req
}

func addMarker(to *kmsg.WriteTxnMarkersRequestMarker, at txn.Partition) {
	for i := range to.Topics {
		if to.Topics[i].Topic == at.Topic {
			to.Topics[i].Partitions = append(to.Topics[i].Partitions, at.Number)
			return
		}
	}
	to.Topics = append(to.Topics,
		kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: at.Topic, Partitions: []int32{at.Number}})
}

// markerOutcome returns nil if the marker was written or is not needed.
func (c *Coordinator) markerOutcome(m *remoteMarker, to int32, code int16) *kerr.Error {
	result := kerr.TypedErrorForCode(code)
	switch result {
	case nil, kerr.UnsupportedForMessageFormat: // old message formats have no transactions
		return nil
	case kerr.InvalidProducerEpoch, kerr.TransactionCoordinatorFenced:
		c.logFencedMarker(m.markerWaiter, "broker", to, "error", result)
		return nil
	}
	c.logFailedMarker(m.markerWaiter, "broker", to, "error", result)
	return result
}
