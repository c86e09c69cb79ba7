package groupexplain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/txnview"
)

const (
	// minRateSpan is the shortest time over which a rate is computed.
	minRateSpan = time.Second
	// maxCatchUp is the longest time to catch up that is worth telling.
	maxCatchUp = 365 * 24 * time.Hour
)

// judged is a consumer with the way in which the health check lists it.
type judged struct {
	Consumer
	urgency urgency
	unread  string // as in finding
}

// consumers returns the verdicts of judgeAll.
func (f *facts) consumers(names namer) (consumers []Consumer) {
	for _, j := range f.judgeAll(names) {
		consumers = append(consumers, j.Consumer)
	}
	return consumers
}

// judgeAll returns a verdict on each member and one on the offsets that no member reads, the worst first.
func (f *facts) judgeAll(names namer) []judged {
	var all []*groupview.Partition
	byMember := make(map[string][]*groupview.Partition)
	for i := range f.view.Partitions {
		p := &f.view.Partitions[i]
		all = append(all, p)
		for _, id := range p.Members {
			byMember[id] = append(byMember[id], p)
		}
	}
	if len(f.Members) == 0 {
		c := f.evidence(all)
		o, ok := judgeRefused(f.refused)
		if !ok { // the timing says nothing about consumers that are kept out
			o = f.judgeOffsets(all, c.LastCommit)
		}
		return []judged{f.conclude(&c, "the group", o)}
	}
	loop, looping := f.crashLoop()
	consumers := make([]judged, len(f.Members))
	for i := range f.Members {
		m := &f.Members[i]
		c := f.evidence(byMember[m.ID])
		c.Member = memberOf(m.Member)
		if !m.Parked && m.Silent < f.At.Timer-f.Loaded.Timer { // loading the group renews every session
			c.LastHeartbeat = new(f.now().Add(-m.Silent).Truncate(time.Millisecond))
		}
		o := f.withSubscription(m.ID, f.judgeMember(m, byMember[m.ID]))
		o = f.coverage.correct(m.ID, o)
		if o.verdict == Gone && slices.ContainsFunc(byMember[m.ID], f.isOverdue) {
			o.urgency = warning
		}
		// An alert fires only if the verdict stays the same while the consumer joins and dies.
		if looping && (o.verdict == Unknown || o.verdict == Behind || o.verdict == Gone) {
			o = loop
		}
		consumers[i] = f.conclude(&c, names.name(m.Member), o)
	}
	if unread := f.unassigned(all); len(unread) > 0 {
		c := f.evidence(unread)
		consumers = append(consumers, f.conclude(&c, "a part of the group", f.judgeUnassigned(unread)))
	}
	if o, ok := judgeRefused(f.refused); ok {
		consumers = append(consumers, f.conclude(new(Consumer), "a part of the group", o))
	}
	slices.SortStableFunc(consumers, func(a, b judged) int {
		return cmp.Or(rank(b.Verdict)-rank(a.Verdict), cmp.Compare(valueOf(b.Lag), valueOf(a.Lag)))
	})
	return consumers
}

// heldBack returns the offsets after the group's that an open transaction keeps out of the lag of a partition.
func (f *facts) heldBack(p *groupview.Partition) int64 {
	hold, held := f.holds[txnview.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
	if !held || p.Offset == nil || p.End == nil {
		return 0
	}
	return p.Skips.Count(max(*p.Offset, *p.End), hold.HighWatermark)
}

// evidence sums up the figures of a consumer's partitions. A sum with a part missing is not known.
func (f *facts) evidence(partitions []*groupview.Partition) Consumer {
	c := Consumer{Partitions: len(partitions)}
	var lag, age, committed, moved int64
	var consumed, produced float64
	measured := slices.ContainsFunc(partitions, func(p *groupview.Partition) bool { return p.Records != nil })
	hasLag, hasAge, hasConsumed, hasProduced := measured, measured, measured, measured
	for _, p := range partitions {
		if commit, ok := f.commits[key(p)]; ok && (!commit.WasReset || commit.At > commit.Moved) {
			committed, moved = max(committed, commit.At), max(moved, commit.Moved)
		}
		if hasLag = hasLag && p.Unmeasured == 0; p.Records == nil {
			continue
		}
		lag, age, hasAge = lag+*p.Records+f.heldBack(p), max(age, valueOf(p.Millis)), hasAge && p.Millis != nil
		switch flow := f.flows[key(p)]; {
		case flow.pace.read != nil:
			consumed += *flow.pace.read
			produced += *flow.pace.arrived
		case flow.produced != nil:
			produced += *flow.produced
			hasConsumed = false
		default:
			hasConsumed, hasProduced = false, false
		}
	}
	c.LastCommit = known(f.now().Add(-f.since(committed)), committed > 0)
	c.LastAdvance = known(f.now().Add(-f.since(moved)), moved > 0)
	c.Lag, c.LagMillis = known(lag, hasLag), known(age, hasLag && hasAge)
	c.ConsumeRate, c.ProduceRate = known(consumed, hasLag && hasConsumed), known(produced, hasLag && hasProduced)
	if c.ConsumeRate != nil && c.ProduceRate != nil && consumed > produced && !areAlike(consumed, produced) {
		seconds := float64(lag) / (consumed - produced)
		c.CatchUpMillis = known(int64(seconds*1000), seconds < maxCatchUp.Seconds())
	}
	return c
}

// conclude gives a consumer its verdict and its text.
func (f *facts) conclude(c *Consumer, name string, o finding) judged {
	if problems := f.backlog.Problems; len(problems) > 0 && rank(o.verdict) < rank(Affected) {
		o = finding{verdict: Affected, reason: problems[0].Cause, urgency: o.urgency}
	}
	c.Verdict, c.StuckAt, c.Reason = o.verdict, o.stuckAt, paragraph(o.reason+".")
	if !isReading(o.verdict) {
		c.CatchUpMillis = nil // the rates of the past do not last
	}
	sentences := []string{fmt.Sprintf("%s is %s: %s.", name, o.verdict.Label(), o.reason)}
	switch {
	case o.verdict == Unknown:
		sentences[0] = fmt.Sprintf("how %s is doing is not known yet: %s.", name, o.reason)
	case o.verdict == Gone && c.Member == nil: // the group itself still exists
		sentences[0] = fmt.Sprintf("no consumer is reading for %s: %s.", name, o.reason)
	}
	if pace := paceText(c); pace != "" {
		c.Reason += " " + pace
		sentences = append(sentences, pace)
	}
	if valueOf(c.Lag) > 0 {
		sentences = append(sentences, f.lagText(c))
	}
	var signs []string
	if c.LastHeartbeat != nil && o.verdict != Gone {
		signs = append(signs, "last heartbeat "+f.ago(*c.LastHeartbeat))
	}
	if c.LastCommit != nil {
		signs = append(signs, "last commit "+f.ago(*c.LastCommit))
	}
	if c.LastAdvance != nil && c.LastCommit != nil && c.LastAdvance.Before(*c.LastCommit) {
		signs = append(signs, "last advance "+f.ago(*c.LastAdvance))
	}
	if len(signs) > 0 {
		sentences = append(sentences, strings.Join(signs, ", ")+".")
	}
	c.Text = paragraph(sentences...)
	return judged{*c, o.urgency, o.unread}
}

func (f *facts) lagText(c *Consumer) string {
	text := "its lag is "
	if f.view.Type == shareType {
		text = "the lag of its partitions, which it may share with others, is "
	}
	text += prose.Count(*c.Lag, "record")
	if c.LagMillis != nil && c.Verdict != Slow { // the reason for that verdict has the age
		text += " and " + prose.Duration(time.Duration(*c.LagMillis)*time.Millisecond) + " by their timestamps"
	}
	return text + "."
}

func (f *facts) ago(t time.Time) string { return prose.Duration(f.now().Sub(t)) + " ago" }

func rateText(perSecond float64) string {
	if perSecond < 10 {
		return strconv.FormatFloat(perSecond, 'g', 2, 64)
	}
	return humanize.Comma(int64(perSecond + 0.5))
}

// paragraph joins sentences, each of which begins with an ASCII letter, and makes that a capital.
func paragraph(sentences ...string) string {
	capitalized := make([]string, len(sentences))
	for i, s := range sentences {
		capitalized[i] = strings.ToUpper(s[:1]) + s[1:]
	}
	return strings.Join(capitalized, " ")
}

func known[T any](value T, ok bool) *T {
	if !ok {
		return nil
	}
	return &value
}

func valueOf(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}
