package producer

import "testing"

func TestMarkersAboveTheHighWatermarkTakeBoundedMemory(t *testing.T) {
	const transactions = maxEnded + 10
	s := New(1000)
	for n := range int64(transactions) {
		s.Append(Batch{ProducerID: 1, BaseSequence: -1, Transactional: true}, 2*n, 0)
		s.AppendMarker(Marker{ProducerID: 1, Commit: true}, 2*n+1, 0)
	}
	if len(s.ended) > maxEnded {
		t.Errorf("%d ended transactions are kept", len(s.ended))
	}
	const lastMarker = 2*transactions - 1
	s.SetHighWatermark(lastMarker)
	if first, open := s.FirstOpenOffset(); !open || first >= lastMarker {
		t.Errorf("below the last marker, the first open offset is %d (%v)", first, open)
	}
	s.SetHighWatermark(lastMarker + 1)
	if first, open := s.FirstOpenOffset(); open {
		t.Errorf("offset %d stays open", first)
	}
}
