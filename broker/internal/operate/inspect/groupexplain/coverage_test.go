package groupexplain

import (
	"fmt"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

func TestCompareAssignment(t *testing.T) {
	type members = []groupcoord.Member
	member := func(subscription, topic string, partitions ...int32) groupcoord.Member {
		m := groupcoord.Member{Assignment: []groupcoord.Assigned{{Topic: topic, Partitions: partitions}}}
		for _, letter := range subscription {
			m.Topics = append(m.Topics, string(letter))
		}
		return m
	}
	sizes := map[string]int32{"a": 2, "b": 2}
	for name, tt := range map[string]struct {
		members members
		want    string // unowned, then stray
	}{
		"only the leader's topics": {members{member("a", "b", 0), member("b", "b", 1)}, "[a-0 a-1] [b-0]"},
		"a partition is left out":  {members{member("a", "a", 1)}, "[a-0] []"},

		"one subscription":        {members{member("a", "a", 0), member("a", "a", 1)}, "[] []"},
		"two subscriptions":       {members{member("a", "a", 0, 1), member("ba", "b", 0, 1)}, "[] []"},
		"a spare member":          {members{member("a", "a", 0, 1), member("a", "b")}, "[] []"},
		"hidden or missing":       {members{member("x", "y", 0), member("y", "y", 1)}, "[] []"},
		"the assignor's own pick": {members{member("a", "a", 0, 1), member("a", "b", 0)}, "[] []"},
		"unreadable subscription": {members{member("a", "a", 0), member("", "a", 1)}, "[] []"},
		"unreadable assignment":   {members{member("a", "a", 0), {Unreadable: true}}, "[] []"},
	} {
		c := compareAssignment(tt.members, func(topic string) int32 { return sizes[topic] })
		if got := fmt.Sprint(c.unowned, c.stray); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestAnAssignmentIsComparedOnlyOnceItHasSettled(t *testing.T) {
	rebalancing := func(f *facts) {
		f.History.Cause(ago(10*time.Minute), grouphistory.Event{Kind: grouphistory.Joined, Member: app})
	}
	for i, tt := range []struct {
		past     func(*facts)
		assignor string
		want     bool
	}{
		{rebalancing, "range", false},
		{restarting(time.Second), "range", false},
		{restarting(time.Minute), "range", true},
		{restarting(time.Minute), "cooperative-sticky", false},
		{restarting(time.Minute), "stream", false},
		{restarting(6 * time.Minute), "cooperative-sticky", true},
	} {
		if got := consumer(0, 0, 0, tt.past).isSettled(tt.assignor); got != tt.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}

func TestAMemberWithAnUnreadTopicIsNotHealthy(t *testing.T) {
	one := map[string]string{app.ID: "a-0"}
	for want, c := range map[Verdict]coverage{Healthy: {}, Unknown: {unownedOf: one}, Affected: {strayOf: one}} {
		f := consumer(0, 0, 0, func(f *facts) { f.coverage = c })
		if _, warns := f.trouble(); warns || f.explanation().Verdict != want {
			t.Errorf("got %q and the warning %t, want %s", f.explanation().Summary, warns, want)
		}
	}
}
