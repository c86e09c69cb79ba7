package txncoord

import (
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/internal/protocol"
	"gregor/log/producer"
)

// markerKey identifies a marker in a response.
type markerKey struct {
	producer int64
	at       txn.Partition
}

// requestMarkers sends one request, and returns a function that gives the outcome of each of its markers. That
// function also notes what the leader has reported, so it must be called only for a delivery that still waits.
func (c *Coordinator) requestMarkers(ctx context.Context, to int32, markers []remoteMarker) func(remoteMarker) error {
	if to == unknownLeader {
		return c.resolveUnknown(ctx, markers)
	}
	results := make(map[markerKey]*kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(markers))
	kresp, err := c.config.Peers.Request(ctx, to, markersRequest(markers))
	if resp, ok := kresp.(*kmsg.WriteTxnMarkersResponse); ok {
		for _, m := range resp.Markers {
			for _, t := range m.Topics {
				for i := range t.Partitions {
					p := &t.Partitions[i]
					results[markerKey{m.ProducerID, txn.Partition{Topic: t.Topic, Number: p.Partition}}] = p
				}
			}
		}
	}
	return func(m remoteMarker) error {
		result := results[markerKey{m.marker.ProducerID, m.at}]
		switch {
		case err != nil:
			return err
		case result == nil:
			return fmt.Errorf("the response of broker %d leaves the partition out", to)
		}
		m.noteEnded(decodeOpenRecords(protocol.Tagged(&result.UnknownTags, protocol.EndedTag)))
		if result.ErrorCode != 0 {
			return fmt.Errorf("broker %d: %w", to, kerr.ErrorForCode(result.ErrorCode))
		}
		return nil
	}
}

// resolveUnknown is requestMarkers for partitions that are not in the catalog. One that is not in the metadata either
// has been deleted and needs no marker; the others are retried.
func (c *Coordinator) resolveUnknown(ctx context.Context, markers []remoteMarker) func(remoteMarker) error {
	counts := make(map[string]int)
	for _, m := range markers {
		if _, asked := counts[m.at.Topic]; asked {
			continue
		}
		n, err := c.config.PartitionCount(ctx, m.at.Topic)
		if err != nil {
			n = math.MaxInt32 // assume that it exists
		}
		counts[m.at.Topic] = n
	}
	return func(m remoteMarker) error {
		if int(m.at.Number) < counts[m.at.Topic] {
			return kerr.UnknownTopicOrPartition
		}
		return nil
	}
}

// markersRequest builds a request with one entry for each producer, as Kafka does.
func markersRequest(markers []remoteMarker) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.UnknownTags.Set(protocol.EndedTag, []byte{1})
	entries := make(map[producer.Marker]int)
	for i := range markers {
		m := markers[i].stamped
		n, ok := entries[m]
		if !ok {
			n = len(req.Markers)
			entries[m] = n
			one := kmsg.NewWriteTxnMarkersRequestMarker()
			one.ProducerID, one.ProducerEpoch = m.ProducerID, m.Epoch
			one.CoordinatorEpoch, one.Committed = m.CoordinatorEpoch, m.Commit
			one.TransactionVersion = int8(m.Version)
			if m.Epoch == protocol.HighestEpoch {
				// The transaction may have this epoch too, which version 2 rules out (KIP-890).
				one.TransactionVersion = min(one.TransactionVersion, 1)
			}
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
