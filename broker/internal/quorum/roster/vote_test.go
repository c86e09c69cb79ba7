package roster

import (
	"testing"

	"gregor/broker/internal/quorum/rpc"
)

func TestAwaitsVote(t *testing.T) {
	for _, tc := range []struct {
		name              string
		voters, observers []int32
		want              bool
	}{
		{"a voter", []int32{1, 2, 3}, nil, false},
		{"not a member yet", []int32{1, 2}, nil, true},
		{"the third of a new quorum", []int32{1, 2}, []int32{3}, true},
		{"beside its predecessor", []int32{1, 2, 3}, []int32{3}, true},
		{"promoted beside its predecessor", []int32{1, 2, 3, 3}, nil, true},
		{"the observer of four", []int32{1, 2, 4}, []int32{3}, false},
		{"the observer of four, while another is replaced", []int32{1, 2, 4}, []int32{3, 4}, false},
		{"one of five", []int32{1, 2, 4, 5}, []int32{3}, true},
	} {
		var s Status
		for i, node := range append(tc.voters, tc.observers...) {
			server := rpc.Server{Member: rpc.Member{Node: node}, Voter: i < len(tc.voters)}
			s.Members = append(s.Members, MemberStatus{Server: server})
		}
		if got := s.AwaitsVote(3); got != tc.want {
			t.Errorf("%s: got %v", tc.name, got)
		}
	}
}
