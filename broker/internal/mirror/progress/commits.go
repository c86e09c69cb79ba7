package progress

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/internal/config/systemtopic"
	"gregor/internal/limits/backoff"
)

// maxCommitPause ends the wait for markers after about a third of a second.
const maxCommitPause = 256 * time.Millisecond

// commits waits only for the commits that it finds at first, because a busy coordinator always has some.
func (s *Stores) commits(ctx context.Context, req api.Request, _ struct{}) (answer Commits, _ error) {
	if s.Transactions.Loading() > 0 {
		return answer, kerr.CoordinatorLoadInProgress
	}
	if t := s.Catalog.ByName(systemtopic.Transactions); t != nil {
		answer.Partitions = len(t.Partitions())
	}
	pending, searched := s.Transactions.Inspect(func(t *txn.Txn) bool { return t.State() == txn.PrepareCommit })
	started := map[string]int64{}
	for _, t := range pending {
		started[t.ID] = t.Started.UnixMilli()
	}
	for pause := 4 * time.Millisecond; len(pending) > 0 && pause <= maxCommitPause; pause *= 4 {
		if err := backoff.Sleep(ctx, pause); err != nil {
			return answer, err
		}
		var again []int32
		pending, again = s.Transactions.Inspect(func(t *txn.Txn) bool {
			since, _ := t.RunsSince()
			return t.State() == txn.PrepareCommit && since == started[t.ID()]
		})
		searched = slices.DeleteFunc(searched, func(n int32) bool { return !slices.Contains(again, n) })
	}
	answer.Searched = searched
	for _, t := range pending {
		for _, p := range t.Partitions {
			if req.May(api.Describe, api.Topic(p.Topic)) {
				answer.Topics = append(answer.Topics, p.Topic)
			}
		}
	}
	answer.Topics = api.Distinct(answer.Topics)
	return answer, nil
}
