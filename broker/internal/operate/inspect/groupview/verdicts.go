package groupview

import (
	"context"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/relay"
)

// judgingEnds is how long after a list was asked for its groups are judged. It leaves time for reading the page
// within relay.GatherTimeout.
const judgingEnds = time.Second

// Judge returns the verdicts of groups that this broker coordinates, in the order of ids. When ctx ends, it returns
// those of the first ones. Package groupexplain has the rules.
type Judge func(ctx context.Context, c relay.Caller, ids []string) []string

// judgeRanks sets the verdicts of the first ranks, and returns how many those are.
func (l lister) judgeRanks(ctx context.Context, c relay.Caller, ranks []rank) int {
	ids := make([]string, len(ranks))
	for i, r := range ranks {
		ids[i] = string(r.ID)
	}
	verdicts := l.judge(ctx, c, ids)
	for i, verdict := range verdicts {
		ranks[i].verdict = verdict
	}
	return len(verdicts)
}

// withVerdict returns the ranks that have one of the verdicts of q, and the number for which there was no time.
func (l lister) withVerdict(ctx context.Context, c relay.Caller, ranks []rank, q Query) (kept []rank, unjudged int) {
	search := strings.ToLower(q.Search) // so that a search narrows the work, and not only the result
	ranks = slices.DeleteFunc(ranks, func(r rank) bool { return !strings.Contains(strings.ToLower(string(r.ID)), search) })
	// If time runs out, it is the groups without members that are left out, and the same ones on every page.
	slices.SortFunc(ranks, func(a, b rank) int {
		if a.Members != b.Members {
			return b.Members - a.Members
		}
		return strings.Compare(string(a.ID), string(b.ID))
	})
	unjudged = len(ranks) - l.judgeRanks(ctx, c, ranks)
	return slices.DeleteFunc(ranks, func(r rank) bool { return !slices.Contains(q.Verdicts, r.verdict) }), unjudged
}
