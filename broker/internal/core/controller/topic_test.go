package controller

import (
	"slices"
	"strings"
	"testing"
)

func TestIDs(t *testing.T) {
	seen := map[[16]byte]bool{}
	for range 1000 {
		id := NewID()
		s := FormatID(id)
		back, err := ParseID(s)
		if err != nil || back != id || len(s) != 22 || s[0] == '-' || seen[id] || id[6]>>4 != 4 || id[8]>>6 != 2 {
			t.Fatalf("id %x is %q and parses to %x, %v", id, s, back, err)
		}
		seen[id] = true
	}
	for _, s := range []string{"", "short", strings.Repeat("A", 23), strings.Repeat("!", 22)} {
		if _, err := ParseID(s); err == nil {
			t.Errorf("%q is taken for an id", s)
		}
	}
}

func TestLeaderIsTheFirstLiveReplica(t *testing.T) {
	p := Partition{Replicas: []int32{3, 1, 2}}
	p.SetFirstLeader([]int32{1, 2})
	if p.Leader != 1 || !slices.Equal(p.ISR, []int32{1, 2}) {
		t.Errorf("%+v", p)
	}
	p.SetFirstLeader(nil)
	if p.Leader != -1 || p.ISR == nil || len(p.ISR) != 0 {
		t.Errorf("without brokers: %+v", p)
	}
}
