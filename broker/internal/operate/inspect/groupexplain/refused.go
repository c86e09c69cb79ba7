package groupexplain

import (
	"context"
	"slices"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/refusalview"
)

// askRefusals asks all brokers, because any of them can refuse to name the coordinator. After an error, the
// explanation does without.
func askRefusals(ctx context.Context, caller relay.Caller, id string) []refusalview.Refusal {
	if id == "" { // that scope would select everything
		return nil
	}
	refused, _, _ := refusalview.Gather(ctx, caller, refusalview.Scope{Group: id})
	return refused
}

// askMembersRefusals is askRefusals for a group that exists. It adds the requests for the group's topics that its
// members are refused, such as their fetches. Those do not name the group.
func askMembersRefusals(ctx context.Context, caller relay.Caller, g *groupview.Group) []refusalview.Refusal {
	all, _, _ := refusalview.Gather(ctx, caller, refusalview.Scope{})
	return slices.DeleteFunc(all, func(r refusalview.Refusal) bool {
		if r.Group != "" {
			return r.Group != g.ID
		}
		isSender := func(m groupview.Member) bool {
			return m.ClientID == r.ClientID && strings.TrimPrefix(m.Host, "/") == r.Host
		}
		return r.Request == "" || !slices.Contains(g.Topics, r.Topic) || !slices.ContainsFunc(g.Members, isSender)
	})
}

// judgeRefused returns the verdict on the consumers that refusals keep from their work, if there are any.
func judgeRefused(refused []refusalview.Refusal) (finding, bool) {
	i := slices.IndexFunc(refused, func(r refusalview.Refusal) bool { return r.StopsWork })
	if i < 0 {
		return finding{}, false
	}
	return finding{verdict: Affected, reason: refused[i].Clause()}, true
}

// explainRefused explains a group that does not exist, if its clients are refused.
func explainRefused(ctx context.Context, caller relay.Caller, id string) (Explanation, bool) {
	refused := askRefusals(ctx, caller, id)
	e := Explanation{
		Group: id, Type: "classic", State: "Dead", Coordinator: caller.Cluster().Self, Verdict: Affected,
		Consumers: []Consumer{}, Rebalances: []Rebalance{}, Incidents: []Event{}, Silent: []relay.Unreachable{},
	}
	e.Notes = e.Advice.AddAll(refusalview.Sentences(refused))
	e.Summary = append(slices.Clone(e.Notes), "The group has no members and no offsets yet.")
	return e, len(refused) > 0
}
