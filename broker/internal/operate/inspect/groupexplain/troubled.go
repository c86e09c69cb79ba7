package groupexplain

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
)

const (
	// MaxTroubled limits the groups that one broker reports.
	MaxTroubled = 20
	// maxNotes limits those among them that may be sound.
	maxNotes = 3
	// searchTime bounds each of the two steps of the search, so that it ends within relay.GatherTimeout.
	searchTime = 700 * time.Millisecond
)

// troubled returns the groups of this broker that have a consumer that is gone, stuck or slow, or that do not settle.
//
// It first looks for suspects in memory and by the wait of each offset's next record. Only the suspects are judged.
func (c Config) troubled(ctx context.Context, caller relay.Caller) []Trouble {
	suspects := c.suspects(ctx, caller.Request())
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	warnings, notes := []Trouble{}, []Trouble{}
	for _, s := range suspects {
		if len(warnings) == MaxTroubled || ctx.Err() != nil {
			break
		}
		if s.class == mayBeFinished && len(notes) >= maxNotes {
			continue
		}
		f, err := c.read(ctx, caller, s.id)
		if err != nil || !c.Warns(s.id) { // the explanation of an exempt group still needs its arrivals
			continue
		}
		if t, ok := f.trouble(); ok && t.Problem == Inactive {
			notes = append(notes, t)
		} else if ok {
			warnings = append(warnings, t)
		}
	}
	return append(warnings, notes[:min(len(notes), maxNotes, MaxTroubled-len(warnings))]...)
}

// The classes of suspects, in the order in which they are judged.
const (
	mayBeStopped = iota
	mayBeSlow
	mayBeFinished
	mayNotHaveStarted
)

type suspect struct {
	id      string
	members int
	class   int
	// left is when the last member of a group that may be finished left, if that is known.
	left int64
}

// watched is a committed offset in the search for suspects.
type watched struct {
	lag.Position
	group    suspect
	still    time.Duration // for how long it has not moved
	patience time.Duration
}

// suspects returns the groups that may be in trouble, by class. In a class, those with the most members come first.
func (c Config) suspects(ctx context.Context, req api.Request) []suspect {
	suspects, offsets := c.watch(req)
	readings := make([]lag.Reading, len(offsets))
	for i, o := range offsets {
		readings[i].Position = o.Position
	}
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	c.Source.Meter().Read(ctx, readings, searchTime/2)
	for i, waited := range c.Arrivals.waits(readings) {
		switch o := offsets[i]; {
		case min(waited, o.still) >= o.patience:
			suspects = append(suspects, o.group)
		case waited-o.still >= o.patience:
			o.group.class = mayBeSlow
			suspects = append(suspects, o.group)
		}
	}
	slices.SortFunc(suspects, func(a, b suspect) int {
		return cmp.Or(a.class-b.class, b.members-a.members, cmp.Compare(b.left, a.left), cmp.Compare(a.id, b.id))
	})
	seen := make(map[string]bool)
	return slices.DeleteFunc(suspects, func(s suspect) bool {
		repeated := seen[s.id]
		seen[s.id] = true
		return repeated
	})
}

// watch returns the groups that the coordinator's memory makes suspects, and the offsets to measure. The offsets
// that stand still come first, so that a stuck consumer is found even if the meter runs out of time.
func (c Config) watch(req api.Request) (suspects []suspect, offsets []watched) {
	var moving []watched
	c.Groups.ViewAll(func(v groupcoord.View) {
		if !req.May(api.Describe, api.Group(v.ID())) {
			return
		}
		a := v.Activity()
		s := suspect{id: v.ID(), members: len(a.Members)}
		switch {
		case s.members == 0 && grouphistory.IsGenerated(s.id):
			return
		case isRebalancingLong(&a) || neverSettles(&a) || v.Summary().State == notReady:
			suspects = append(suspects, s)
		case s.members > 0 && v.Summary().Type == shareType: // it has no commits to go by
			suspects = append(suspects, suspect{id: s.id, members: s.members, class: mayBeSlow})
		case s.members > 0 && hasUncommitted(v):
			suspects = append(suspects, suspect{id: s.id, members: s.members, class: mayNotHaveStarted})
		}
		failed := a.History.LastFailure()
		dormant := v.DormantTopics()
		for at, commit := range v.Commits {
			p := c.partition(at)
			if p == nil || dormant[at.Topic] {
				continue
			}
			patience := min(commit.Rhythm.Patience(), maxPatience)
			o := watched{lag.Position{Partition: p, Offset: commit.Offset}, s, since(a.At, commit.Moved), patience}
			if s.members == 0 && !commit.Rhythm.Established() && failed < commit.At && since(a.At, commit.At) >= stuckAfter {
				o.group.class = mayBeFinished
				if n := len(a.History.Rebalances); n > 0 {
					o.group.left = a.History.Rebalances[n-1].Began.Wall
				}
			}
			if o.still >= stuckAfter {
				offsets = append(offsets, o)
			} else {
				moving = append(moving, o)
			}
		}
	})
	return suspects, append(offsets, moving...)
}

func isRebalancingLong(a *groupcoord.Activity) bool {
	r := a.History.Current()
	return r != nil && a.At.Timer-r.Began.Timer >= longRebalance
}

// neverSettles reports whether a group has rebalanced often for longer than a deployment takes.
func neverSettles(a *groupcoord.Activity) bool {
	all := a.History.Rebalances
	return frequency(a) != "" && since(all[len(all)-1].Began, a.History.SeriesBegan) >= deploymentTime
}

// isFrequentJob reports whether the rebalances are those of a job that starts, commits and closes again and again.
func (f *facts) isFrequentJob() bool {
	runs := 0
	for _, r := range f.History.Rebalances {
		if !r.InProgress && r.Members == 0 {
			runs++
		}
	}
	return runs >= minRepeats && len(f.commits) > 0 && f.History.LastFailure() == 0
}

// trouble returns the most urgent problem of a group, if it has one.
func (f *facts) trouble() (Trouble, bool) {
	n := narrator{f, newNamer(f.Members)}
	worst := slices.MaxFunc(f.judgeAll(n.namer), func(a, b judged) int { return cmp.Compare(a.urgency, b.urgency) })
	t := Trouble{Group: f.view.ID, Problem: "rebalancing", Share: f.view.Type == shareType}
	switch unsettled := neverSettles(&f.Activity) && !f.isFrequentJob(); {
	case f.isBlocked() && len(f.Members) > 0:
		t.Problem, t.Text = "not_ready", f.whyNotReady()
	case isRebalancingLong(&f.Activity):
		t.Text = ongoing(new(n.rebalance(f.History.Current())))
	case worst.urgency == warning && (worst.Verdict != Slow || !unsettled):
		t.Problem, t.Text = string(worst.Verdict), worst.Text
		t.Partial = worst.Member == nil && len(f.Members) > 0
		t.Topic = worst.unread
	case unsettled:
		t.Text = frequency(&f.Activity)
	case worst.urgency == note:
		t.Problem, t.Text = Inactive, worst.Text
	}
	return t, t.Text != ""
}
