package election_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/broker/controller"
	"gregor/broker/internal/election"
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
	case slices.ContainsFunc(p.ISR, online) && !slices.Contains(p.ISR, next.Leader):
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
