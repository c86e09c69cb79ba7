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
	// stuckAfter is how long any offset may stand still while a record waits. A group's rhythm can allow more.
	stuckAfter = grouphistory.MinPatience
	// firstPatience takes its place for a member whose rhythm is not known yet.
	firstPatience = time.Hour
	// maxPatience limits what a rhythm allows a member, because the pauses of a quiet topic are part of it.
	maxPatience = 2 * time.Hour
	// heldAfter is how long a transaction may be open before it counts as holding a consumer back.
	heldAfter = 10 * time.Second
)

// Verdicts returns all verdicts, from best to worst.
func Verdicts() []Verdict {
	return []Verdict{Healthy, Idle, Unknown, Behind, Affected, HeldBack, Slow, Stuck, Gone}
}

func rank(v Verdict) int { return slices.Index(Verdicts(), v) }

// urgency says how a finding appears in the health check.
type urgency int

const (
	unlisted urgency = iota
	note             // the broker cannot know whether something is wrong
	warning
)

// finding is a verdict with its reason, which continues a sentence such as "The consumer is slow: ".
type finding struct {
	verdict Verdict
	reason  string
	weight  time.Duration // decides between findings with the same verdict
	age     int64         // of the record by its timestamp; decides between records that were first seen together
	urgency urgency
	// weak marks a partition without a commit, which is no sign of a fault in a consumer that commits elsewhere.
	weak bool
	// stalledIn is the partition of a standstill. stuckAt is set only if no other partition can be its cause.
	stalledIn *groupview.Partition
	stuckAt   *Position
	unread    string // the topic that nobody reads
}

// severity is the rank of a finding. A note on one partition must not get lost behind the backlog of another.
func (o finding) severity() int {
	if o.urgency == note {
		return max(rank(o.verdict), rank(Behind))
	}
	return rank(o.verdict)
}

// compareFindings puts the worst last.
func compareFindings(a, b finding) int {
	return cmp.Or(a.severity()-b.severity(), cmp.Compare(a.urgency, b.urgency),
		cmp.Compare(a.weight.Round(time.Second), b.weight.Round(time.Second)), cmp.Compare(a.age, b.age),
		cmp.Compare(a.weight, b.weight))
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
	case f.unreadable[m.ID]:
		return found(Unknown, 0, "it sends heartbeats, but its assignment has a form that the broker cannot read")
	case len(partitions) > 0:
		return f.judgePartitions(partitions)
	case f.assigned[m.ID]:
		return found(Unknown, 0, "it sends heartbeats, but has no partition in a topic that you may describe")
	}
	return f.judgeSpare(m.ID)
}

func isBehind(p *groupview.Partition) bool { return valueOf(p.Records) > 0 }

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
	worst := slices.MaxFunc(findings, compareFindings)
	if worst.stalledIn != nil {
		return f.locate(worst, partitions)
	}
	alike := 0
	for _, o := range findings {
		if o.verdict == worst.verdict {
			alike++
		}
	}
	if alike > 1 && rank(worst.verdict) > rank(Unknown) {
		worst.reason += fmt.Sprintf(". It is %s in %d of its %d partitions",
			worst.verdict.Label(), alike, len(partitions))
	}
	if worst.verdict == Healthy && len(findings) < len(partitions) {
		// The broker cannot tell whether it has skipped those records.
		names, records := leftOut(partitions)
		return found(Unknown, 0, "it has no offset in %s, so its lag leaves out %s",
			listPartitions(names), prose.Count(records, "record"))
	}
	return worst
}

// judgePartition returns the verdict on one partition of a group that has had consumers for the time active. The two
// alarms come first, and are patient. Without one, the verdict describes what is measured.
func (f *facts) judgePartition(p *groupview.Partition, active time.Duration) finding {
	name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	switch {
	case p.End == nil || p.Unmeasured > 0:
		return found(Unknown, 0, "the lag in %s cannot be measured, because a broker is not available", name)
	case p.Offset == nil && p.Skips.Next(*p.Start) < *p.End:
		return f.judgeUncommitted(p, name)
	case p.Offset == nil || *p.Records == 0:
		return f.judgeCaughtUp(p, name)
	case p.Next == nil:
		return found(Unknown, 0, "the age of its next record in %s is not known", name)
	}
	if o, ok := f.judgeStandstill(p, name, active); ok {
		return o
	}
	if o, ok := f.judgeSlowness(p, name, active); ok {
		return o
	}
	return f.describe(p, name, active)
}

// stalled returns for how long an offset has stood still while a record waited.
func (f *facts) stalled(p *groupview.Partition) time.Duration {
	return min(f.flows[key(p)].waited, f.since(f.commits[key(p)].Moved))
}

// patience returns for how long a running consumer may be stalled in a partition.
func (f *facts) patience(p *groupview.Partition) time.Duration {
	switch commit := f.commits[key(p)]; {
	case commit.Rhythm.Known():
		return min(commit.Rhythm.Patience(), maxPatience)
	case f.stalled(p)-f.since(commit.At) >= stuckAfter: // it has committed the same offset again
		return stuckAfter
	}
	return firstPatience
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
			return found(Unknown, still, "its offset in %s has not moved for %s, but its pace is judged only up to %s",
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
			resumed = before.Members == 0 && before.Until(r.Began) >= stuckAfter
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
