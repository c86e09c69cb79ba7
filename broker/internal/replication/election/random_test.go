package election_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
)

// Random failures and requests never break the rules that keep committed records, and every reassignment ends once
// all brokers are healthy.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := parse("123 1 123")
		for step := range 40 {
			c := randomConditions(random)
			before := show(p)
			next, _ := election.Failover(p, c)
			problem := violation(p, next, c.Unclean) + failoverViolation(p, next, c)
			if problem == "" {
				p, next = next, randomRequest(random, next, c)
				problem, before = violation(p, next, false), show(p)
			}
			if problem != "" || show(p) != before {
				t.Fatalf("seed %d, step %d: %s: from %s to %s under %+v", seed, step, problem, before, show(next), c)
			}
			p = catchUp(next, func(id int32) bool { return c.Brokers[id] == election.Healthy && random.IntN(2) == 0 })
		}
		healthy := brokers("HHHHH")
		p, _ = election.Failover(p, healthy)
		target := election.Target(p)
		p, _ = election.Complete(catchUp(p, func(int32) bool { return true }), healthy)
		if !slices.Equal(p.Replicas, target) || election.Reassigning(p) || p.Leader == election.NoLeader {
			t.Fatalf("seed %d: ends with %s, want replicas %v", seed, show(p), target)
		}
	}
}

func randomConditions(random *rand.Rand) election.Conditions {
	letters := make([]byte, 5)
	for i := range letters {
		letters[i] = "HHHHHSQD--"[random.IntN(10)]
	}
	c := brokers(string(letters))
	c.MinISR, c.Unclean = 1+random.IntN(3), random.IntN(4) == 0
	if random.IntN(4) == 0 {
		c.Offline = []int32{1 + random.Int32N(5)}
	}
	return c
}

func randomRequest(random *rand.Rand, p controller.Partition, c election.Conditions) controller.Partition {
	target := ""
	for _, i := range random.Perm(5)[:1+random.IntN(4)] {
		target += fmt.Sprint(i + 1)
	}
	rules := []rule{election.Preferred, election.Cancel, to(target), complete, complete}
	next, _ := rules[random.IntN(len(rules))](p, c)
	return next
}

// catchUp adds replicas to the ISR, as the leader would.
func catchUp(p controller.Partition, joins func(int32) bool) controller.Partition {
	for _, id := range p.Replicas {
		if p.Leader != election.NoLeader && !slices.Contains(p.ISR, id) && joins(id) {
			p = election.Conditions{MinISR: 2}.ChangeISR(p, append(slices.Clone(p.ISR), id))
		}
	}
	return p
}

func subset(some, all []int32) bool {
	return !slices.ContainsFunc(some, func(id int32) bool { return !slices.Contains(all, id) })
}

func violation(p, next controller.Partition, unclean bool) string {
	switch {
	case (show(p) != show(next) || !slices.Equal(p.ELR, next.ELR)) != (next.LeaderEpoch > p.LeaderEpoch):
		return "the leader epoch does not grow exactly with a change"
	case len(next.ISR) == 0 || !subset(next.ISR, next.Replicas):
		return "the ISR is empty or has others than replicas"
	case !unclean && !subset(next.ISR, slices.Concat(p.ISR, p.ELR)):
		return "the ISR has a new member"
	case next.Leader != election.NoLeader && !slices.Contains(next.ISR, next.Leader):
		return "the leader is not in sync"
	case !subset(slices.Concat(next.Adding, next.Removing), next.Replicas):
		return "others than replicas are being added or removed"
	}
	return ""
}

func failoverViolation(p, next controller.Partition, c election.Conditions) string {
	online := func(id int32) bool { return c.Brokers[id] != election.Offline && !slices.Contains(c.Offline, id) }
	droppedSilent := slices.ContainsFunc(p.ISR, func(id int32) bool {
		return online(id) && c.Brokers[id] == election.Silent && !slices.Contains(next.ISR, id)
	})
	_, again := election.Failover(next, c)
	switch {
	case slices.ContainsFunc(p.ISR, online) && !election.Electable(p, next.Leader):
		return "a member of the ISR is online, but none leads"
	case next.Leader != election.NoLeader && !online(next.Leader):
		return "the leader is offline"
	case droppedSilent && len(next.ISR) < max(2, c.MinISR):
		return "too few remain without a silent replica"
	case again != "":
		return "a second decision changes it again"
	}
	return ""
}

// history is a partition with the logs of its replicas. A record is the leader epoch that wrote it.
type history struct {
	p         controller.Partition
	logs      map[int32][]int32
	committed []int32
}

func (h *history) ends() map[int32]election.LogEnd {
	ends := map[int32]election.LogEnd{}
	for id, records := range h.logs {
		end := election.LogEnd{Epoch: -1, Offset: int64(len(records))}
		if len(records) > 0 {
			end.Epoch = records[len(records)-1]
		}
		ends[id] = end
	}
	return ends
}

func (h *history) isComplete(id int32) bool {
	return len(h.logs[id]) >= len(h.committed) && slices.Equal(h.logs[id][:len(h.committed)], h.committed)
}

// lead lets followers join, appends a record, and commits it if the leader's own min.insync.replicas allows that.
func (h *history) lead(random *rand.Rand, c election.Conditions, minISR int) {
	leader := h.p.Leader
	for _, id := range h.p.Replicas {
		if c.Brokers[id] == election.Healthy && !slices.Contains(h.p.ISR, id) && random.IntN(2) == 0 {
			h.logs[id] = slices.Clone(h.logs[leader])
			h.p = c.ChangeISR(h.p, append(slices.Clone(h.p.ISR), id))
		}
	}
	h.logs[leader] = append(h.logs[leader], h.p.LeaderEpoch)
	if len(h.p.ISR) >= minISR {
		h.p = election.Disqualify(h.p, h.p.ELR)
		h.committed = slices.Clone(h.logs[leader])
		for _, id := range h.p.ISR {
			h.logs[id] = slices.Clone(h.committed)
		}
	}
}

// Whatever fails and however min.insync.replicas differs, every replica that a clean election may choose has all
// committed records, and a partition has a leader whenever one of them is healthy.
func TestEligibleReplicasHaveAllCommittedRecords(t *testing.T) {
	fromELR := 0
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 1))
		h := history{p: parse("123 1 123"), logs: map[int32][]int32{1: nil, 2: nil, 3: nil}}
		for step := range 40 {
			c := randomConditions(random)
			c.Unclean, c.Logs = false, h.ends()
			if id := 1 + random.Int32N(30); id <= 3 && len(h.p.ISR)+len(h.p.ELR) > 1 { // it has lost its disk
				h.p, _ = election.LostRecords(h.p, id)
				h.logs[id] = nil
			}
			before := h.p
			h.p, _ = election.Failover(h.p, c)
			if slices.Contains(before.ELR, h.p.Leader) {
				fromELR++
			}
			if h.p.Leader != election.NoLeader {
				h.lead(random, c, []int{c.MinISR, c.MinISR, 1, 2}[random.IntN(4)])
			}
			for _, id := range slices.Concat(h.p.ISR, h.p.ELR) {
				available := c.Brokers[id] == election.Healthy && !slices.Contains(c.Offline, id)
				if !h.isComplete(id) || available && h.p.Leader == election.NoLeader || h.p.UncleanEpoch != 0 {
					t.Fatalf("seed %d, step %d, broker %d: from %+v to %+v under %+v", seed, step, id, before, h, c)
				}
			}
		}
	}
	if fromELR == 0 {
		t.Error("no history has an election from the ELR")
	}
}
