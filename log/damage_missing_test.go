package log

import (
	"reflect"
	"testing"
)

func TestContentsWithLossesKeepTheirFormat(t *testing.T) {
	const stored = "5 5 0|31203520302039202278220a63313934316165660a"
	want := contents{start: 5, end: 5, losses: []Loss{{From: 1, To: 5, Reason: "x", file: segmentFile{0, 9}}}}
	if got := want.encode(); got != stored {
		t.Errorf("encoded as %s, want %s", got, stored)
	}
	if got, err := decodeContents(stored); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded as %v, want %v: %v", got, want, err)
	}
}
