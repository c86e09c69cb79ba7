// Package rebalancetest compares what a state machine has recorded with what happened to its members, for the
// simulations of all kinds of group.
package rebalancetest

import (
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Checker follows one group from event to event. The zero value is ready for a group without members.
type Checker struct {
	// Seen counts the kinds of event and the tasks that were waited for, so that a test can tell what it has covered.
	Seen map[string]int

	at     time.Duration
	before grouphistory.Status
}

// Skip accepts a change of members that is no event, as when the group is loaded.
func (c *Checker) Skip(l *grouphistory.Log, at time.Duration, now grouphistory.Status) {
	c.at, c.before = at, now
	l.Incidents = nil
	l.Rebalances = slices.DeleteFunc(l.Rebalances, func(r grouphistory.Rebalance) bool { return !r.InProgress })
	if r := l.Current(); r != nil {
		r.Causes, r.Dropped, r.Longest = grouphistory.Events{}, grouphistory.Events{}, grouphistory.Wait{}
	}
}

// Check must follow every event. It then empties the log, apart from the start of a rebalance in progress, so that it
// sees only what is new the next time.
func (c *Checker) Check(l *grouphistory.Log, at time.Duration, now grouphistory.Status) error {
	defer c.Skip(l, at, now)
	if c.Seen == nil {
		c.Seen = make(map[string]int)
	}
	events, complete := slices.Clone(l.Incidents), true
	for _, r := range l.Rebalances {
		events = slices.Concat(events, r.Causes.Kept, r.Dropped.Kept)
		complete = complete && max(r.Causes.Count, r.Dropped.Count) <= grouphistory.MaxEvents
		if err := c.checkRebalance(&r, at, now); err != nil {
			return fmt.Errorf("rebalance %+v: %w", r, err)
		}
	}
	if (l.Current() != nil) != (len(now.Waits) > 0) {
		return fmt.Errorf("rebalance %+v waits for %+v", l.Current(), now.Waits)
	}
	for _, e := range events {
		c.Seen[string(e.Kind)]++
		if err := c.checkEvent(e, at, now); err != nil {
			return fmt.Errorf("event %+v: %w", e, err)
		}
	}
	if !complete {
		return nil
	}
	return c.checkMembers(events, now)
}

func (c *Checker) checkRebalance(r *grouphistory.Rebalance, at time.Duration, now grouphistory.Status) error {
	if !r.InProgress && (r.Ended() != at || r.Members > len(now.Members)+len(c.before.Members)) {
		return fmt.Errorf("it has ended at %v with %d members", at, len(now.Members))
	}
	w := r.Longest
	if w.Task == "" {
		return nil
	}
	c.Seen["wait for "+string(w.Task)]++
	if w.Took > at-r.Began.Timer {
		return fmt.Errorf("a wait is longer than the rebalance at %v", at)
	}
	announced := slices.ContainsFunc(c.before.Waits, func(before grouphistory.Wait) bool {
		same := before.Member.ID == w.Member.ID ||
			w.Member.InstanceID != "" && before.Member.InstanceID == w.Member.InstanceID
		return same && (before.Task == w.Task || before.Task == grouphistory.Return)
	})
	if !announced {
		return fmt.Errorf("it was waiting for %+v", c.before.Waits)
	}
	return nil
}

func (c *Checker) checkEvent(e grouphistory.Event, at time.Duration, now grouphistory.Status) error {
	before, after := find(c.before, e.Member.ID), find(now, e.Member.ID)
	switch {
	case e.Member.ID == "":
	case e.Kind == grouphistory.Joined && (before != nil || after == nil),
		isDeparture(e.Kind) && (before == nil || after != nil),
		!isDeparture(e.Kind) && after == nil:
		return fmt.Errorf("the member was %+v and is %+v", before, after)
	case e.Kind == grouphistory.SessionTimeout && (e.Limit != before.Session || before.Silent+at-c.at < e.Limit):
		return fmt.Errorf("%v ago, the member was %+v", at-c.at, before)
	}
	return nil
}

// checkMembers wants an event for each member that has come or gone.
func (c *Checker) checkMembers(events []grouphistory.Event, now grouphistory.Status) error {
	explained := func(m grouphistory.Member) bool {
		return slices.ContainsFunc(events, func(e grouphistory.Event) bool {
			return e.Member.ID == m.ID || e.Kind == grouphistory.Replaced && e.Member.InstanceID == m.InstanceID
		})
	}
	for _, m := range slices.Concat(c.before.Members, now.Members) {
		if stayed := find(c.before, m.ID) != nil && find(now, m.ID) != nil; !stayed && !explained(m.Member) {
			return fmt.Errorf("member %+v has come or gone, but the events are %+v", m, events)
		}
	}
	return nil
}

// Missing returns those of the names that are not in Seen.
func (c *Checker) Missing(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return c.Seen[name] > 0 })
}

func isDeparture(k grouphistory.Kind) bool {
	return k.IsTimeout() || slices.Contains([]grouphistory.Kind{
		grouphistory.Left, grouphistory.PollTimeout, grouphistory.Removed, grouphistory.Disconnected,
		grouphistory.JoinExpired, grouphistory.NoRoom,
	}, k)
}

func find(s grouphistory.Status, id string) *grouphistory.MemberStatus {
	for i := range s.Members {
		if s.Members[i].ID == id {
			return &s.Members[i]
		}
	}
	return nil
}
