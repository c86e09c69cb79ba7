package reader

import (
	"errors"
	"testing"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
)

type fixedMetadata struct{ set *segments.Set }

func (m fixedMetadata) View(*replica.Partition) (segments.View, error) {
	return segments.View{Set: m.set}, nil
}

func (fixedMetadata) Refresh(*replica.Partition) {}

func TestOffsetBelowTheRemoteLogStartIsNoDamage(t *testing.T) {
	set := new(segments.Set)
	set.LogStart = 10
	known := SegmentsOf(fixedMetadata{set})
	if _, _, err := known.Find(nil, 9); !errors.Is(err, segments.ErrLoading) {
		t.Errorf("a deleted offset gives the error %v, want one that clients retry", err)
	}
	if _, found, err := known.Find(nil, 10); found || err != nil {
		t.Errorf("an offset of the log without a segment gives %t and %v, want it to be missing", found, err)
	}
}
