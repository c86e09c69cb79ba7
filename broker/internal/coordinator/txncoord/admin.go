package txncoord

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

func (c *Coordinator) handleDescribe(
	_ context.Context, req api.Request, r *kmsg.DescribeTransactionsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	resp.TransactionStates = make([]kmsg.DescribeTransactionsResponseTransactionState, 0, len(r.TransactionalIDs))
	for _, id := range api.Distinct(r.TransactionalIDs) {
		out := kmsg.NewDescribeTransactionsResponseTransactionState()
		out.TransactionalID = id
		out.Topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic{}
		p, err := c.Find(id)
		switch denied := req.Check(api.Describe, api.TransactionalID(id)); {
		case denied != nil:
			out.ErrorCode = kafkaerr.Code(denied)
		case id == "":
			out.ErrorCode = kerr.InvalidRequest.Code
		case err != nil:
			out.ErrorCode = err.Code
		case !p.Read(id, func(t *txn.Txn) { out = t.Describe() }), out.State == txn.Dead.String():
			out = kmsg.NewDescribeTransactionsResponseTransactionState()
			if out.TransactionalID, out.ErrorCode = id, kerr.TransactionalIDNotFound.Code; p.Resigned() {
				out.ErrorCode = kerr.NotCoordinator.Code
			}
			out.Topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic{}
		}
		out.Topics = slices.DeleteFunc(out.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
			return !req.May(api.Describe, api.Topic(t.Topic))
		})
		resp.TransactionStates = append(resp.TransactionStates, out)
	}
	return resp
}

// handleList serves ListTransactions, which filters by state, producer, age (version 1) and id pattern (version 2).
func (c *Coordinator) handleList(_ context.Context, req api.Request, r *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrListTransactionsResponse()
	resp.UnknownStateFilters = []string{}
	resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{}
	f, err := newListFilter(r, c.config.Now().UnixMilli())
	if err != nil {
		resp.ErrorCode = err.Code
		return resp
	}
	resp.UnknownStateFilters = append(resp.UnknownStateFilters, f.unknown...)
	for _, p := range c.Shards() {
		if err := p.Err(); err != nil {
			// A list without the ids of that partition would look complete.
			resp.ErrorCode = err.Code
			resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{}
			return resp
		}
		for _, s := range p.Slots() {
			if !req.May(api.Describe, api.TransactionalID(s.Key)) {
				continue
			}
			s.Read(func(t *txn.Txn) {
				if f.matches(t) {
					one := kmsg.NewListTransactionsResponseTransactionState()
					one.TransactionalID, one.ProducerID = t.ID(), t.Producer().ID
					one.TransactionState = t.State().String()
					resp.TransactionStates = append(resp.TransactionStates, one)
				}
			})
		}
	}
	slices.SortFunc(resp.TransactionStates, func(x, y kmsg.ListTransactionsResponseTransactionState) int {
		return strings.Compare(x.TransactionalID, y.TransactionalID)
	})
	return resp
}

// listFilter holds the filters of a ListTransactions request.
type listFilter struct {
	states    []txn.State
	byState   bool
	unknown   []string // requested states that do not exist
	producers []int64
	startedBy int64 // Unix milliseconds, or -1 for any
	pattern   *regexp.Regexp
}

func newListFilter(r *kmsg.ListTransactionsRequest, now int64) (*listFilter, *kerr.Error) {
	f := &listFilter{byState: len(r.StateFilters) > 0, producers: r.ProducerIDFilters, startedBy: -1}
	for _, name := range r.StateFilters {
		all := txn.States()
		if i := slices.IndexFunc(all, func(s txn.State) bool { return s.String() == name }); i >= 0 {
			f.states = append(f.states, all[i])
		} else {
			f.unknown = append(f.unknown, name)
		}
	}
	if r.Version >= 1 && r.DurationFilterMillis >= 0 {
		f.startedBy = now - r.DurationFilterMillis
	}
	if p := r.TransactionalIDPattern; r.Version >= 2 && p != nil && *p != "" {
		// Kafka's patterns have the same syntax, RE2, and must match the whole id.
		re, err := regexp.Compile(`^(?:` + *p + `)$`)
		if err != nil {
			return nil, kerr.InvalidRegularExpression
		}
		f.pattern = re
	}
	return f, nil
}

func (f *listFilter) matches(t *txn.Txn) bool {
	started, _ := t.RunsSince()
	switch {
	case t.State() == txn.Dead,
		len(f.producers) > 0 && !slices.Contains(f.producers, t.Producer().ID),
		f.byState && !slices.Contains(f.states, t.State()),
		f.startedBy >= 0 && started >= f.startedBy,
		f.pattern != nil && !f.pattern.MatchString(t.ID()):
		return false
	}
	return true
}
