package groupexplain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/txnview"
)

// The thresholds of the verdicts. docs/reference/groups.md states them.
const (
	// stuckAfter is how long an offset may stand still while a record waits. It allows for applications that commit
	// only once a minute, as Kafka Connect does.
	stuckAfter = 2 * time.Minute
	// slowAfter is how old the next record may be at the time of a commit.
	slowAfter = time.Minute
	// heldAfter is how long a transaction may be open before it counts as holding a consumer back.
	heldAfter = 10 * time.Second
)

// Verdicts returns all verdicts, from best to worst.
func Verdicts() []Verdict {
	return []Verdict{Healthy, Idle, Unknown, Affected, HeldBack, Slow, Stuck, Gone}
}

func rank(v Verdict) int { return slices.Index(Verdicts(), v) }

// finding is a verdict with its reason, which continues a sentence such as "The consumer is stuck: ".
type finding struct {
	verdict Verdict
	reason  string
	weight  time.Duration // decides between findings with the same verdict
	// weak marks a partition without a commit, which says nothing against a consumer that is healthy elsewhere.
	weak    bool
	stuckAt *Position
}

func found(v Verdict, weight time.Duration, format string, args ...any) finding {
	return finding{verdict: v, reason: fmt.Sprintf(format, args...), weight: weight}
}

// isSilent reports whether a member has missed so many heartbeats that it is probably gone. Clients send at least
// three in a session timeout, unless the coordinator tells them otherwise.
func isSilent(m *grouphistory.MemberStatus) bool { return m.Silent > max(m.Session/2, 2*m.Interval) }

// judgeMember returns the verdict on a member that has the given partitions.
func (f *facts) judgeMember(m *grouphistory.MemberStatus, partitions []*groupview.Partition) finding {
	left := prose.Duration(m.Session - m.Silent)
	switch {
	case m.Away:
		return found(Gone, 0, "it left for a restart %s ago. Its partitions stay reserved for it for another %s",
			prose.Duration(m.Silent), left)
	case isSilent(m):
		return found(Gone, 0, "it has sent no heartbeat for %s. Unless one comes, it is removed in %s",
			prose.Duration(m.Silent), left)
	case f.isBlocked():
		return found(Stuck, 0, "it gets no tasks until the application's topics are ready")
	case f.view.State == notReady:
		return found(Unknown, 0, "it is waiting for its tasks")
	case m.Parked, len(partitions) == 0 && f.History.Current() != nil:
		return found(Unknown, 0, "it is waiting for the rebalance to end")
	case f.view.Type == "classic" && f.view.Protocol != "consumer":
		return found(Unknown, 0, "it sends heartbeats, but the protocol %s does not show what it reads",
			prose.Quote(f.view.Protocol))
	case len(partitions) > 0:
		return f.judgePartitions(partitions)
	case f.assigned[m.ID]:
		return found(Unknown, 0, "it sends heartbeats, but has no partition in a topic that you may describe")
	}
	return found(Healthy, 0, "it has no partitions and stands by")
}

// judgeOffsets returns the verdict on a group without members.
func (f *facts) judgeOffsets(partitions []*groupview.Partition, lastCommit *time.Time) finding {
	if f.view.Protocol != "" {
		return f.judgeEmpty(partitions)
	}
	// Consumers that assign partitions to themselves send no heartbeats, so a commit is their only sign of life.
	if len(partitions) == 0 {
		return found(Unknown, 0, "it has no offsets in a topic that you may describe")
	}
	worst := f.judgePartitions(partitions)
	switch quiet := lastCommit == nil || f.now().Sub(*lastCommit) >= stuckAfter; {
	case quiet && worst.verdict == Stuck:
		// Most such groups were used once. Nothing shows that a consumer still runs, so no work counts as stalled.
		return found(Gone, 0, "it has stopped committing, and %s. It may also be stuck, since a consumer that is not "+
			"a member sends no heartbeats", worst.reason)
	case quiet && worst.verdict == Healthy && !slices.ContainsFunc(partitions, isBehind):
		return found(Idle, 0, "it has nothing to read, and sends no heartbeats because it is not a member")
	case quiet && worst.verdict == Healthy:
		return found(Unknown, 0, "it has nothing overdue to read, and sends no heartbeats because it is not a member")
	}
	return worst
}

func isBehind(p *groupview.Partition) bool { return valueOf(p.Records) > 0 }

// judgeEmpty returns the verdict on a group whose members have left. Nobody misses them while nothing waits to be read.
func (f *facts) judgeEmpty(partitions []*groupview.Partition) finding {
	if loop, ok := f.crashLoop(); ok {
		return loop
	}
	empty := "it has no members"
	if n := len(f.History.Rebalances); n > 0 && f.History.Current() == nil {
		empty = "it has had no members for " + prose.Duration(f.At.Timer-f.History.Rebalances[n-1].Ended())
	}
	switch {
	case len(partitions) == 0: // its consumers may have failed before their first commit
		return found(Idle, 0, "%s, and it has no offsets in a topic that you may describe", empty)
	case slices.ContainsFunc(partitions, isBehind):
		return found(Gone, 0, "%s", empty)
	case slices.ContainsFunc(partitions, func(p *groupview.Partition) bool { return p.Unmeasured > 0 }):
		return found(Unknown, 0, "%s, and its lag cannot be measured, because a broker is not available", empty)
	}
	return found(Idle, 0, "%s, and there is nothing to read", empty)
}

// judgePartitions returns the worst finding among a consumer's partitions, of which there must be one.
func (f *facts) judgePartitions(partitions []*groupview.Partition) finding {
	active, findings := f.activeFor(), make([]finding, len(partitions))
	for i, p := range partitions {
		findings[i] = f.judgePartition(p, active)
	}
	// A partition that has never had a record proves nothing about one that has records and no commit.
	committed := slices.ContainsFunc(partitions, func(p *groupview.Partition) bool { return p.Offset != nil })
	if committed {
		findings = slices.DeleteFunc(findings, func(o finding) bool { return o.weak })
	}
	worst := slices.MaxFunc(findings, func(a, b finding) int {
		return cmp.Or(rank(a.verdict)-rank(b.verdict), cmp.Compare(a.weight, b.weight))
	})
	alike := 0
	for _, o := range findings {
		if o.verdict == worst.verdict {
			alike++
		}
	}
	switch {
	case alike > 1 && rank(worst.verdict) > rank(Unknown):
		worst.reason += fmt.Sprintf(". It is %s in %d of its %d partitions",
			worst.verdict.Label(), alike, len(partitions))
	case worst.verdict == Healthy && len(findings) < len(partitions):
		worst.reason += fmt.Sprintf(", not counting %s without a commit",
			prose.Count(len(partitions)-len(findings), "partition"))
	}
	return worst
}

// judgePartition returns the verdict on one partition of a group that has had consumers for the time active.
func (f *facts) judgePartition(p *groupview.Partition, active time.Duration) finding {
	name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	switch {
	case p.End == nil || p.Unmeasured > 0:
		return found(Unknown, 0, "the lag in %s cannot be measured, because a broker is not available", name)
	case p.Offset == nil && p.Skips.Next(*p.Start) < *p.End:
		return finding{verdict: Unknown, reason: "it has not committed an offset in " + name, weak: true}
	case p.Offset == nil || *p.Records == 0:
		return f.judgeCaughtUp(p, name)
	case p.Millis == nil:
		return found(Unknown, 0, "the age of its next record in %s is not known", name)
	}
	age := time.Duration(*p.Millis) * time.Millisecond
	if f.view.Type == "share" {
		if age >= slowAfter {
			return found(Slow, age, "the oldest unfinished record in %s is %s old. A share group has no commits that "+
				"would tell slow from stuck", name, prose.Duration(age))
		}
		return found(Healthy, 1, "it keeps up")
	}
	commit := f.commits[key(p)]
	still := f.since(commit.Moved)
	overdue := min(age, still) >= stuckAfter
	switch {
	case overdue && commit.InTransaction:
		return found(HeldBack, still, "its new offset in %s is part of a transaction that is still open", name)
	case overdue && active < stuckAfter:
		return found(Unknown, still, "its offset in %s has not moved yet, but it has had only %s to do so",
			name, prose.Duration(active))
	case overdue:
		// One record can stop a consumer in all its partitions. The oldest is the most likely one, so age is the weight.
		o := found(Stuck, age, "its offset in %s has stayed at %d for %s, and the next record is %s old",
			name, *p.Offset, prose.Duration(still), prose.Duration(age))
		// Retention may have deleted the record.
		o.stuckAt = &Position{Topic: p.Topic, Partition: p.Partition, Offset: p.Skips.Next(max(*p.Offset, *p.Start))}
		return o
	case age-still >= slowAfter: // the time since the commit says nothing, because the consumer has read on
		return found(Slow, age, "its next record in %s is %s old", name, prose.Duration(age))
	}
	return found(Healthy, 1, "it keeps up")
}

// judgeCaughtUp returns the verdict on a partition without lag, which is measured up to the last stable offset.
func (f *facts) judgeCaughtUp(p *groupview.Partition, name string) finding {
	hold, held := f.holds[txnview.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
	switch {
	case !held && f.holdsUnknown:
		return found(Unknown, 0, "it has no lag in %s, but the open transactions there are not known", name)
	case !held, hold.By.Age() < heldAfter && !hold.By.Overdue():
	case p.Offset != nil && *p.Offset > hold.LastStable: // it reads uncommitted records
		if still := f.since(f.commits[key(p)].Moved); *p.Offset < hold.HighWatermark && still >= stuckAfter {
			return found(Unknown, still, "its offset in %s has not moved for %s, but lag is measured only up to %s",
				name, prose.Duration(still), transactionName(hold.By))
		}
	default:
		return found(HeldBack, hold.By.Age(), "it has read %s up to %s, which has been open for %s. With "+
			"read_committed, %s must wait until that ends",
			name, transactionName(hold.By), prose.Duration(hold.By.Age()), prose.Count(hold.Waiting, "record"))
	}
	return found(Healthy, 0, "it has read everything")
}

func transactionName(t *txnview.Transaction) string {
	name := "transaction"
	if t.Status == txnview.Hanging {
		name = "hanging transaction"
	}
	switch {
	case t.ID != "":
		return name + " " + prose.Quote(t.ID)
	case t.ProducerID >= 0:
		return fmt.Sprintf("a %s of producer %d", name, t.ProducerID)
	}
	return "a " + name
}

// activeFor returns for how long the group has had consumers for its present subscription, as far as the coordinator
// knows. A short time without members does not count as a break, so a consumer that keeps crashing on the same record
// is found to be stuck.
func (f *facts) activeFor() time.Duration {
	all := f.History.Rebalances
	for i, r := range slices.Backward(all) {
		var resumed bool
		if i > 0 {
			before := &all[i-1]
			resumed = before.Members == 0 && r.Began.Timer-before.Ended() >= stuckAfter
		} else {
			resumed = f.History.Count == len(all) && r.Causes.Kept[0].Kind == grouphistory.Joined
		}
		resubscribed := slices.ContainsFunc(r.Causes.Kept, func(e grouphistory.Event) bool {
			return e.Kind == grouphistory.NewSubscription
		})
		if resumed || resubscribed {
			return f.since(r.Began.Wall)
		}
	}
	return f.since(f.Loaded.Wall)
}
