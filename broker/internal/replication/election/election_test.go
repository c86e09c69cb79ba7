package election_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
)

// ids reads one broker id from each digit.
func ids(digits string) (all []int32) {
	for _, d := range digits {
		all = append(all, d-'0')
	}
	return all
}

// parse reads "replicas leader isr [+adding] [-removing]", such as "4123 1 123 +4 -3". Leader x is none, as is ISR x.
func parse(text string) controller.Partition {
	f := strings.Fields(text)
	p := controller.Partition{Replicas: ids(f[0]), Leader: election.NoLeader, LeaderEpoch: 5}
	if f[1] != "x" {
		p.Leader = ids(f[1])[0]
	}
	if f[2] != "x" {
		p.ISR = ids(f[2])
	}
	for _, more := range f[3:] {
		if more[0] == '+' {
			p.Adding = ids(more[1:])
		} else {
			p.Removing = ids(more[1:])
		}
	}
	return p
}

// brokers reads the status of brokers 1 and up: Healthy, Stopping, Silent (quiet), Down, or - for not registered.
func brokers(letters string) election.Conditions {
	statuses := map[rune]election.Status{
		'H': election.Healthy, 'S': election.Stopping, 'Q': election.Silent, 'D': election.Down,
	}
	c := election.Conditions{Brokers: map[int32]election.Status{}, MinISR: 1}
	for i, letter := range letters {
		if letter != '-' {
			c.Brokers[int32(i+1)] = statuses[letter]
		}
	}
	return c
}

func show(p controller.Partition) string {
	return fmt.Sprint(p.Replicas, p.Leader, p.ISR, p.Adding, p.Removing)
}

// check compares a result, which must have the next leader epoch exactly if it differs from before.
func check(t *testing.T, what any, before string, got controller.Partition, want string) {
	t.Helper()
	epoch := int32(5)
	if want != before {
		epoch++
	}
	if show(got) != show(parse(want)) || got.LeaderEpoch != epoch {
		t.Errorf("%+v: got %s in epoch %d", what, show(got), got.LeaderEpoch)
	}
}

func TestFailover(t *testing.T) {
	for _, tt := range []struct {
		before, brokers string
		minISR          int
		unclean         bool
		want, reason    string
	}{
		{"123 1 123", "HHH", 2, false, "123 1 123", ""},
		{"123 1 132", "-HH", 2, false, "123 2 32", "broker 1 is offline"},
		{"123 1 13", "-HH", 2, true, "123 3 3", "broker 1 is offline"},
		{"123 1 123", "HH-", 2, false, "123 1 12", "broker 3 is offline"},
		{"123 1 12", "--H", 2, false, "123 x 12", "broker 1 is offline"},
		{"123 x 12", "--H", 2, false, "123 x 12", ""},
		{"123 x 12", "-HH", 2, false, "123 2 2", "broker 2 is back"},
		{"123 x x", "HHH", 2, false, "123 x x", ""},
		{"23 1 123", "HHH", 2, false, "23 2 23", "the replica on broker 1 is offline"},

		{"123 1 12", "--H", 2, true, "123 3 3", election.UncleanReason},
		{"123 x x", "DHH", 2, true, "123 2 2", election.UncleanReason},
		{"123 x 1", "-DQ", 2, true, "123 x 1", ""},
		{"21 x 1 +2 -1", "-H", 1, true, "21 x 1 +2 -1", ""},
		{"21 1 1 +2 -1", "-H", 1, true, "21 x 1 +2 -1", "broker 1 is offline"},
		{"21 1 12 +2 -1", "-H", 1, true, "21 2 2 +2 -1", "broker 1 is offline"},
		{"321 x 1 +3 -1", "-HH", 1, true, "321 2 2 +3 -1", election.UncleanReason},

		{"123 1 123", "SHH", 3, false, "123 2 23", "broker 1 is shutting down"},
		{"123 1 123", "HSH", 3, false, "123 1 13", "broker 2 is shutting down"},
		{"123 1 123", "SSH", 2, false, "123 3 3", "broker 1 is shutting down"},
		{"123 1 1", "SHH", 2, true, "123 1 1", ""},
		{"123 1 12", "SQH", 1, true, "123 1 12", ""},
		{"123 1 12", "-SH", 1, true, "123 2 2", "broker 1 is offline"},

		{"123 1 123", "DHH", 2, false, "123 2 23", "broker 1 is down"},
		{"123 1 123", "HDD", 2, false, "123 1 1", "broker 2 is down"},
		{"123 1 12", "DDH", 1, true, "123 1 12", ""},
		{"123 1 123", "DQH", 2, false, "123 3 23", "broker 1 is down"},
		{"123 1 123", "-DH", 2, false, "123 3 3", "broker 1 is offline"},
		{"123 1 12", "-DH", 1, true, "123 2 2", "broker 1 is offline"},
		{"1 1 1", "D", 1, true, "1 1 1", ""},

		{"123 1 123", "QHH", 2, false, "123 2 23", "broker 1 is not responding"},
		{"123 1 123", "HHQ", 1, false, "123 1 12", "broker 3 is not responding"},
		{"123 1 123", "QHH", 3, false, "123 1 123", ""},
		{"123 1 123", "HQQ", 1, false, "123 1 123", ""},
		{"12 1 12", "QH", 1, true, "12 1 12", ""},
	} {
		c := brokers(tt.brokers)
		c.MinISR, c.Unclean = tt.minISR, tt.unclean
		got, reason := election.Failover(parse(tt.before), c)
		check(t, tt, tt.before, got, tt.want)
		if reason != tt.reason || got.Recovering != (reason == election.UncleanReason) {
			t.Errorf("%+v: reason %q, recovering %v", tt, reason, got.Recovering)
		}
	}
}

type rule = func(controller.Partition, election.Conditions) (controller.Partition, error)

func to(target string) rule {
	return func(p controller.Partition, c election.Conditions) (controller.Partition, error) {
		return election.Reassign(p, ids(target), c)
	}
}

func complete(p controller.Partition, c election.Conditions) (controller.Partition, error) {
	next, _ := election.Complete(p, c)
	return next, nil
}

func TestRequests(t *testing.T) {
	for i, tt := range []struct {
		rule                  rule
		before, brokers, want string
		err                   error
	}{
		{election.Preferred, "123 2 321", "HHH", "123 1 321", nil},
		{election.Preferred, "123 1 1", "HHH", "", kerr.ElectionNotNeeded},
		{election.Preferred, "123 2 23", "HHH", "", kerr.PreferredLeaderNotAvailable},
		{election.Preferred, "123 2 123", "SHH", "", kerr.PreferredLeaderNotAvailable},
		{election.Preferred, "123 2 123", "QHH", "", kerr.PreferredLeaderNotAvailable},
		{election.Unclean, "123 x 1", "-SH", "123 3 3", nil},
		{election.Unclean, "21 x 1 +2 -1", "-H", "21 2 2 +2 -1", nil},
		{election.Unclean, "123 1 1", "DHH", "", kerr.ElectionNotNeeded},
		{election.Unclean, "12 x 1", "--H", "", kerr.EligibleLeadersNotAvailable},

		{to("34"), "12 1 12", "HHHH", "3412 1 12 +34 -12", nil},
		{to("123"), "1 1 1", "HHH", "123 1 1 +23", nil},
		{to("21"), "12 1 12", "HH", "21 1 12", nil},
		{to("12"), "12 1 12", "HH", "12 1 12", nil},
		{to("23"), "12 1 1", "H-H", "231 1 1 +3 -1", nil},
		{to("42"), "321 1 123 +3 -1", "HHHH", "421 1 12 +4 -1", nil},
		{to(""), "12 1 12", "HH", "", kerr.InvalidReplicaAssignment},
		{to("11"), "12 1 12", "HH", "", kerr.InvalidReplicaAssignment},
		{to("13"), "12 1 12", "HH", "", kerr.InvalidReplicaAssignment},

		{election.Cancel, "3412 1 123 +34 -12", "HHHH", "12 1 12", nil},
		{election.Cancel, "3412 3 32 +34 -12", "HHHH", "12 2 2", nil},
		{election.Cancel, "3412 3 3 +34 -12", "HHHH", "", kerr.InvalidReplicaAssignment},
		{election.Cancel, "3412 x 3 +34 -12", "HH--", "", kerr.InvalidReplicaAssignment},
		{election.Cancel, "21 x 1 +2 -1", "-H", "1 x 1", nil},
		{election.Cancel, "12 1 12", "HH", "", kerr.NoReassignmentInProgress},

		{complete, "3412 1 123 +34 -12", "HHHH", "3412 1 123 +34 -12", nil},
		{complete, "3412 1 1243 +34 -12", "HHHH", "34 3 43", nil},
		{complete, "3412 1 1234 +34 -12", "HHQH", "34 4 34", nil},
		{complete, "321 2 123 +3 -1", "HHH", "32 2 23", nil},
		{complete, "21 1 12 +2 -1", "HQ", "21 1 12 +2 -1", nil},
		{complete, "21 x 12 +2 -1", "--", "21 x 12 +2 -1", nil},
	} {
		got, err := tt.rule(parse(tt.before), brokers(tt.brokers))
		if !errors.Is(err, tt.err) {
			t.Errorf("case %d, %s: error %v, want %v", i, tt.before, err, tt.err)
		}
		if tt.err != nil {
			tt.want = tt.before
		}
		check(t, fmt.Sprint("case ", i, ", ", tt.before), tt.before, got, tt.want)
	}
}

func TestOldFormatIsNotCopied(t *testing.T) {
	c := brokers("HH")
	c.OldFormat = true
	for _, target := range []string{"12", "2"} {
		if _, err := to(target)(parse("1 1 1"), c); !errors.Is(err, kerr.InvalidReplicaAssignment) {
			t.Errorf("to %s: %v", target, err)
		}
	}
	if _, err := to("1")(parse("12 1 12"), c); err != nil {
		t.Errorf("to one replica: %v", err)
	}
}

func TestPartitionWithoutStateIsMovedAtOnce(t *testing.T) {
	p := parse("1 x x")
	p.LeaderEpoch = -1
	got, err := to("2")(p, brokers("-H"))
	if err != nil || show(got) != show(parse("2 x x")) || got.LeaderEpoch != -1 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestRemoved(t *testing.T) {
	for state, want := range map[string]bool{
		"23 2 23": true, "23 x 2": true, "12 2 2": false, "2 x 1": false, "2 x 3": false, "2 x x": false,
	} {
		if got := election.Removed(parse(state), 1); got != want {
			t.Errorf("%s: %v", state, got)
		}
	}
}

func TestBalance(t *testing.T) {
	var b election.Balance
	for range 9 {
		b.Add(parse("12 1 12"))
	}
	b.Add(parse("12 2 12"))
	if b.Exceeds(1, 10) || !b.Exceeds(1, 9) || b.Exceeds(2, 0) {
		t.Errorf("one of ten partitions is led by another broker: %+v", b)
	}
}
