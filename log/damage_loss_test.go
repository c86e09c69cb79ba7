package log

import (
	"slices"
	"testing"
)

func TestFormat8OfAnUncertainLoss(t *testing.T) {
	const stored = "3 6 0 -1 \"a gap\"\nea213383\n"
	losses := []Loss{{From: 3, To: 6, Reason: "a gap", file: segmentFile{size: unrecorded}}}
	if got := string(encodeLosses(losses)); got != stored {
		t.Errorf("the file is %q", got)
	}
	if got := decodeLosses(stored); !slices.Equal(got, losses) {
		t.Errorf("read %+v", got)
	}
}
