package groupexplain

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
)

const (
	// MaxTroubled limits the groups that one broker reports.
	MaxTroubled = 20
	// abandonedAfter is how long after its last commit a group without members stops being reported.
	abandonedAfter = 24 * time.Hour
	// searchTime bounds each of the two steps of the search, so that it ends within relay.GatherTimeout.
	searchTime = 700 * time.Millisecond
)

// troubled returns the groups of this broker that have a consumer that is gone or stuck, or that do not settle.
//
// It first looks for suspects in memory and among the offsets that stand still, whose next records the meter
// remembers. Only the suspects are judged. Slow consumers are not reported, because finding them takes a read for every
// partition of every group.
func (c Config) troubled(ctx context.Context, caller relay.Caller) []Trouble {
	suspects := c.suspects(ctx, caller.Request())
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	all := []Trouble{}
	for _, s := range suspects {
		if len(all) == MaxTroubled || ctx.Err() != nil {
			break
		}
		if f, err := c.read(ctx, caller, s.id); err == nil {
			if t, ok := f.trouble(); ok {
				all = append(all, t)
			}
		}
	}
	return all
}

type suspect struct {
	id      string
	members int
}

// suspects returns the groups that may be in trouble, those with the most members first.
func (c Config) suspects(ctx context.Context, req api.Request) []suspect {
	var suspects, owners []suspect // owners has the group of each reading
	var readings []lag.Reading
	c.Groups.ViewAll(func(v groupcoord.View) {
		if !req.May(api.Describe, api.Group(v.ID())) {
			return
		}
		a := v.Activity()
		s := suspect{v.ID(), len(a.Members)}
		if isUnsettled(&a) || hasSilentMember(&a) {
			suspects = append(suspects, s)
			return
		}
		for at, commit := range v.Commits {
			abandoned := s.members == 0 && a.At.Wall-commit.At >= abandonedAfter.Milliseconds()
			if abandoned || a.At.Wall-commit.Moved < stuckAfter.Milliseconds() {
				continue
			}
			if p := c.partition(at); p != nil {
				readings = append(readings, lag.Reading{Position: lag.Position{Partition: p, Offset: commit.Offset}})
				owners = append(owners, s)
			}
		}
	})
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	c.Source.Meter().Read(ctx, readings, searchTime/2)
	for i, r := range readings {
		if r.HasAge && r.Age >= stuckAfter {
			suspects = append(suspects, owners[i])
		}
	}
	slices.SortFunc(suspects, func(a, b suspect) int { return cmp.Or(b.members-a.members, cmp.Compare(a.id, b.id)) })
	return slices.Compact(suspects)
}

func isRebalancingLong(a *groupcoord.Activity) bool {
	r := a.History.Current()
	return r != nil && a.At.Timer-r.Began.Timer >= longRebalance
}

func isUnsettled(a *groupcoord.Activity) bool { return isRebalancingLong(a) || frequency(a) != "" }

func hasSilentMember(a *groupcoord.Activity) bool {
	for i := range a.Members {
		if isSilent(&a.Members[i]) {
			return true
		}
	}
	return false
}

// trouble returns the most urgent problem of a group, if it has one.
func (f *facts) trouble() (Trouble, bool) {
	n := narrator{f, newNamer(f.Members)}
	worst, t := f.consumers(n.namer)[0], Trouble{Group: f.view.ID, Problem: "rebalancing"}
	// A group that has ended after reading everything is gone, but needs no attention.
	waiting := time.Duration(valueOf(worst.LagMillis))*time.Millisecond >= stuckAfter
	switch often := frequency(&f.Activity); {
	case isRebalancingLong(&f.Activity):
		t.Text = ongoing(new(n.rebalance(f.History.Current())))
	case worst.Verdict == Stuck, worst.Verdict == Gone && (worst.Member != nil || waiting):
		t.Problem, t.Text = string(worst.Verdict), worst.Text
	default:
		t.Text = often
	}
	return t, t.Text != ""
}
