package txnview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/internal/problem/advice"
)

// explainAll reports on all transactions that hold something back, and on all transactional ids that were refused.
func explainAll(ctx context.Context, c relay.Caller) (Report, error) {
	return withRefusals(ctx, c, refusalview.Scope{Transactions: true},
		func() (Report, error) { return Holding(ctx, c, Scope{}) })
}

// withRefusals adds the refused writes of a scope to the summary of a report.
func withRefusals(
	ctx context.Context, c relay.Caller, scope refusalview.Scope, report func() (Report, error),
) (r Report, err error) {
	var refused []advice.Text
	err = relay.Together(
		func() (err error) { r, err = report(); return err },
		func() (err error) { refused, err = refusalview.Explain(ctx, c, scope); return err },
	)
	if len(refused) > 0 && errors.Is(err, kerr.TransactionalIDNotFound) { // that may be because its producer is refused
		r = newSearch(c).report(nil)
		r.Summary = append(r.Advice.AddAll(refused), "The transactional id has no state yet.")
		return r, nil
	}
	r.Summary = append(r.Summary, r.Advice.AddAll(refused)...)
	return r, err
}

// Explain reports on one transactional id, which comes first in the report. It is followed by the hanging transactions
// of the same producer, and by the older transactions that hold back its partitions.
func Explain(ctx context.Context, c relay.Caller, id string) (Report, error) {
	if err := c.Request().Check(api.Describe, api.TransactionalID(id)); err != nil {
		return Report{}, err
	}
	return withRefusals(ctx, c, refusalview.Scope{TransactionalID: id},
		func() (Report, error) { return explainOne(ctx, c, id) })
}

func explainOne(ctx context.Context, c relay.Caller, id string) (Report, error) {
	s := newSearch(c)
	// FindCoordinator would create __transaction_state in a cluster that has never had a transaction.
	all, err := s.coordinators(ctx, coordinatorQuery{ID: []byte(id)})
	if err != nil {
		return Report{}, err
	}
	if len(all.found) == 0 {
		return Report{}, s.missing(id, all)
	}
	own := all.found[0]
	held, err := s.holding(ctx, Scope{Later: true})
	if err != nil {
		return Report{}, err
	}

	inTransaction := make(map[TopicPartition]bool)
	for _, at := range own.Partitions {
		inTransaction[at] = true
	}
	related := []Transaction{own.transaction(nil)}
	for _, t := range held {
		switch {
		case t.ID == id:
			related[0] = t
		case t.ProducerID == own.Producer.ID,
			slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Behind == 0 && inTransaction[nameOf(p)] }):
			related = append(related, t)
		}
	}
	r := s.report(related)
	r.Summary = sentences(related)
	return r, nil
}

// missing returns the error for a transactional id that no coordinator has reported.
func (s *search) missing(id string, all coordinators) error {
	if s.complete(all) || all.partitions > 0 && all.searched[int32(coordinator.PartitionForKey(id, all.partitions))] {
		return kafkaerr.New(kerr.TransactionalIDNotFound, "transactional id %s does not exist", prose.Quote(id))
	}
	var causes []string
	for _, silent := range s.report(nil).Silent {
		causes = append(causes, silent.Error())
	}
	cause := cmp.Or(strings.Join(causes, "; "), "it is loading or being elected")
	return kafkaerr.New(kerr.CoordinatorNotAvailable,
		"the coordinator of transactional id %s is not available (%s); try again", prose.Quote(id), cause)
}
