package transport

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

const lastTerm = 3

// termLog has the term of each entry. The first has index 1.
type termLog []uint64

// allLogs returns the logs of one to four entries.
func allLogs() []termLog {
	logs := []termLog{{1}, {2}, {3}}
	for i := 0; len(logs[i]) < 4; i++ {
		for term := logs[i].last().Term; term <= lastTerm; term++ {
			logs = append(logs, append(slices.Clone(logs[i]), term))
		}
	}
	return logs
}

func (l termLog) last() rpc.Position { return rpc.Position{Term: l[len(l)-1], Index: uint64(len(l))} }

func (l termLog) history(term uint64, committed int) rpc.History {
	h := rpc.History{Term: term, Committed: uint64(committed), Last: l.last()}
	for i, t := range l {
		if i == 0 || l[i-1] != t {
			h.Leaderships = append(h.Leaderships, rpc.Leadership{Term: t, Start: uint64(i + 1)})
		}
	}
	return h
}

// request returns what a leader without an id sends to a follower that it believes to have known entries.
func (l termLog) request(known int) *appendRequest {
	req := &appendRequest{AppendEntriesRequest: raft.AppendEntriesRequest{
		Term: l.last().Term, PrevLogEntry: uint64(known), PrevLogTerm: l[known-1],
	}}
	for i := known; i < len(l); i++ {
		req.Entries = append(req.Entries, &raft.Log{Index: uint64(i + 1), Term: l[i]})
	}
	return req
}

// followerLog notes whether its node was told to stop.
type followerLog struct {
	fakeLog
	history rpc.History
	stopped bool
}

func (l *followerLog) History() rpc.History { return l.history }
func (l *followerLog) Diverged(error)       { l.stopped = true }

// If a request comes without a history, only the terms of its entries show that the leader lacks committed ones. Raft
// would overwrite those.
func TestFollowerKeepsCommittedEntriesFromALeaderWithoutAHistory(t *testing.T) {
	for _, own := range allLogs() {
		for _, leader := range allLogs() {
			for committed := 1; committed <= len(own); committed++ {
				for term := own.last().Term; term <= lastTerm; term++ {
					checkFollower(t, own, leader, committed, term)
				}
			}
		}
	}
}

func checkFollower(t *testing.T, own, leader termLog, committed int, term uint64) {
	deposed := leader.last().Term < term // raft rejects its requests
	shared := min(committed, len(leader))
	complete := slices.Equal(own[:committed], leader[:shared])
	for known := 1; known <= len(leader); known++ {
		log := &followerLog{history: own.history(term, committed)}
		follower := &Transport{config: Config{Log: log}}
		admitted, err := follower.admit(leader.request(known))
		conflicts := known <= shared && !slices.Equal(own[known-1:shared], leader[known-1:shared])
		fault := ""
		switch {
		case admitted == log.stopped || log.stopped != errors.Is(err, rpc.ErrDiverged):
			fault = "must either follow or stop"
		case log.stopped && (deposed || complete):
			fault = "stops without a reason"
		case admitted && conflicts && !deposed:
			fault = "would lose committed entries"
		}
		if fault != "" {
			t.Fatalf("in term %d, a node with the log %v, committed up to %d, %s when it gets the log %v from entry %d on: %v",
				term, own, committed, fault, leader, known, err)
		}
	}
}
