package topicview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/clientview"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/operate/inspect/mirrorview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// The limits of an explanation.
const (
	MaxExplained = 16 // partitions
	// MaxSegments is the number of segments that are listed one by one. It is shared among the partitions of a leader.
	MaxSegments = 200
)

// Explain says why the segments of a topic are still there, and which writes it has refused. It needs DESCRIBE and
// DESCRIBE_CONFIGS on the topic.
func Explain(ctx context.Context, c relay.Caller, q protocol.Subject) (protocol.TopicExplanation, error) {
	set := partitionSet{Topic: q.Name}
	if q.Partition != nil {
		set.Numbers = []int32{*q.Partition}
	}
	partitions, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, set)
	if errors.Is(err, kerr.UnknownTopicOrPartition) && q.Name != "" && q.Partition == nil {
		if e, ok := explainMissing(ctx, c, q.Name); ok {
			return e, nil
		}
	}
	if err == nil {
		err = c.Request().Check(api.DescribeConfigs, api.Topic(q.Name))
	}
	if err != nil {
		return protocol.TopicExplanation{}, err
	}

	var replicas []int32
	for _, p := range partitions {
		replicas = append(replicas, p.Replicas...)
	}
	var held txnview.Report
	var lost, growth, writers []string
	var mirror, refused []advice.Text
	e, scope := protocol.TopicExplanation{Topic: q.Name}, txnview.Scope{Topics: []string{q.Name}, Partition: q.Partition}
	if err := relay.Together(
		func() error { return addPlans(ctx, &e, c, partitions) },
		func() (err error) { held, err = txnview.Holding(ctx, c, scope); return err },
		func() (err error) { writers, err = clientview.Writers(ctx, c, q.Name, replicas); return err },
		func() error { growth = explainGrowth(ctx, c, q.Name); return nil },
		func() error { mirror = mirrorview.Explain(ctx, c, q.Name); return nil },
		func() error {
			lost = lossview.Explain(ctx, c, lossview.Scope{Topics: []string{q.Name}, Partition: q.Partition})
			return nil
		},
		func() (err error) {
			refused, err = refusalview.Explain(ctx, c, refusalview.Scope{Topic: q.Name})
			return err
		},
	); err != nil {
		return protocol.TopicExplanation{}, err
	}
	e.Transactions = held.Transactions
	e.Silent = relay.JoinUnreachable(e.Silent, held.Silent)
	summarize(&e, held)
	e.Summary = slices.Concat(e.Advice.AddAll(mirror), lost, e.Advice.AddAll(refused), e.Summary, growth, writers)
	return e, nil
}

// explainMissing explains a topic that does not exist, if it cannot be created or clients keep asking for it.
func explainMissing(ctx context.Context, c relay.Caller, topic string) (protocol.TopicExplanation, bool) {
	refused, _, _ := refusalview.Gather(ctx, c, refusalview.Scope{Topic: topic})
	// Writes were refused before the topic was deleted.
	refused = slices.DeleteFunc(refused, func(r refusalview.Refusal) bool { return r.Request == "" })
	e := protocol.TopicExplanation{
		Topic:      topic,
		Partitions: []protocol.PartitionPlan{}, Transactions: []protocol.Transaction{}, Silent: []relay.Unreachable{},
	}
	e.Summary = append(e.Advice.AddAll(refusalview.Sentences(refused)), "The topic does not exist.")
	return e, len(refused) > 0
}

// chooseLargest returns the partitions to explain, and counts the others as omitted.
func chooseLargest(ctx context.Context, e *protocol.TopicExplanation, c relay.Caller, all []Partition) ([]Partition, error) {
	silent, err := askLeaders(ctx, c, e.Topic, all)
	e.Silent = relay.JoinUnreachable(e.Silent, silent)
	slices.SortStableFunc(all, func(a, b Partition) int { return cmp.Compare(b.figures().Bytes, a.figures().Bytes) })
	for _, p := range all[MaxExplained:] {
		e.Omitted.Partitions++
		e.Omitted.Bytes += p.figures().Bytes
	}
	chosen := all[:MaxExplained]
	slices.SortFunc(chosen, func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
	return chosen, err
}

func addPlans(ctx context.Context, e *protocol.TopicExplanation, c relay.Caller, partitions []Partition) (err error) {
	if len(partitions) > MaxExplained {
		if partitions, err = chooseLargest(ctx, e, c, partitions); err != nil {
			return err
		}
	}
	reachable := slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool {
		return slices.ContainsFunc(e.Silent, func(s relay.Unreachable) bool { return s.Broker == p.Leader })
	})
	plans, silent, err := askByLeader(ctx, c, segmentsQuestion, e.Topic, reachable)
	e.Silent = relay.JoinUnreachable(e.Silent, silent)
	for _, p := range partitions {
		plan := newPlan(p.Partition, p.Leader)
		switch i := slices.IndexFunc(plans, func(plan protocol.PartitionPlan) bool { return plan.Partition == p.Partition }); {
		case i >= 0:
			plan = plans[i]
		case p.Leader == replica.NoLeader:
			warn(&plan, "It has no leader, so its segments are not known.")
		default:
			warn(&plan, "Its leader, broker %d, did not answer.", p.Leader)
		}
		e.Partitions = append(e.Partitions, plan)
	}
	return err
}

// maxWarnings is the number of different warnings that the summary repeats from the partitions.
const maxWarnings = 3

// summarize puts what is wrong first, then what happens next, then the rules.
func summarize(e *protocol.TopicExplanation, held txnview.Report) {
	e.Summary = e.Advice.AddAll(warningsOf(e))
	e.Advice = append(e.Advice, held.Advice...)
	if len(held.Transactions) > 0 {
		e.Summary = append(e.Summary, held.Summary...)
	}
	if next := nextToChange(e); next != nil {
		for _, sentence := range next.Summary {
			e.Summary = append(e.Summary, fmt.Sprintf("Partition %d: %s", next.Partition, sentence))
		}
		e.Summary = append(e.Summary, next.Policy...)
		differs := func(p protocol.PartitionPlan) bool { return len(p.Policy) > 0 && !slices.Equal(p.Policy, next.Policy) }
		if i := slices.IndexFunc(e.Partitions, differs); i >= 0 {
			e.Summary = append(e.Summary, fmt.Sprintf("These are the settings on broker %d; those on broker %d differ.",
				next.Leader, e.Partitions[i].Leader))
		}
	}
	if len(held.Transactions) == 0 {
		e.Summary = append(e.Summary, held.Summary...)
	}
	if e.Omitted.Partitions > 0 {
		e.Summary = append(e.Summary, fmt.Sprintf(
			"This covers the %d largest partitions, and leaves out %s with %s. Name a partition to see it.",
			MaxExplained, prose.Count(e.Omitted.Partitions, "partition"), prose.Bytes(e.Omitted.Bytes)))
	}
}

// warningsOf returns the first warnings of the partitions, each of them once.
func warningsOf(e *protocol.TopicExplanation) (sentences []advice.Text) {
	var order []advice.Text
	partitions := make(map[string][]int32)
	for _, p := range e.Partitions {
		for _, w := range p.Warnings {
			if partitions[w] = append(partitions[w], p.Partition); len(partitions[w]) == 1 {
				order = append(order, p.Advice.For(w))
			}
		}
	}
	for _, w := range order[:min(len(order), maxWarnings)] {
		concerned := partitions[w.String()]
		subject := fmt.Sprintf("Partition %d", concerned[0])
		if others := len(concerned) - 1; others > 0 {
			subject += " and " + prose.Count(others, "other")
		}
		sentences = append(sentences, advice.Textf("%s: %s", subject, w))
	}
	if rest := len(order) - maxWarnings; rest > 0 {
		sentences = append(sentences, advice.Textf("The partitions have %s.", prose.Count(rest, "more warning")))
	}
	return sentences
}

// nextToChange returns the partition that loses a segment first, or else the largest. It is nil if none is known.
func nextToChange(e *protocol.TopicExplanation) (next *protocol.PartitionPlan) {
	goesAt := func(p *protocol.PartitionPlan) int64 {
		switch oldest := p.Segments[0]; {
		case oldest.Due:
			return 0
		case oldest.ExpiresAt.IsZero():
			return lastTime + 1
		default:
			return oldest.ExpiresAt.UnixMilli()
		}
	}
	for i := range e.Partitions {
		p := &e.Partitions[i]
		if len(p.Segments) == 0 {
			continue
		}
		if next == nil || goesAt(p) < goesAt(next) || goesAt(p) == goesAt(next) && p.Bytes > next.Bytes {
			next = p
		}
	}
	return next
}
