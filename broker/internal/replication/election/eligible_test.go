package election_test

import (
	"fmt"
	"slices"
	"testing"

	"gregor/broker/internal/replication/election"
)

func TestAnyTwoOfThreeLeadAfterACleanStop(t *testing.T) {
	for _, order := range []string{"123", "132", "213", "231", "312", "321"} {
		p, running := parse("123 1 123"), []byte("HHH")
		under := func(statuses string) election.Conditions {
			c := brokers(statuses)
			c.MinISR = 2
			return c
		}
		for _, id := range ids(order) {
			for _, running[id-1] = range []byte("S-") {
				p, _ = election.Failover(p, under(string(running)))
			}
		}
		for _, two := range []string{"-HH", "H-H", "HH-"} {
			next, _ := election.Failover(p, under(two))
			if next.Leader == election.NoLeader || next.Leader == ids(order)[0] || next.Recovering {
				t.Errorf("stopped in the order %s, started %s: %+v", order, two, next)
			}
		}
	}
}

func TestEligibleReplicas(t *testing.T) {
	type logs = map[int32]election.LogEnd
	for name, tt := range map[string]struct {
		before, elr, unverified, brokers, legacy string
		minISR                                   int
		unclean, overdue                         bool
		logs                                     logs
		want                                     string // leader, ISR and ELR
	}{
		"enough remain":        {before: "123 1 123", brokers: "HH-", minISR: 2, want: "1 [1 2] []"},
		"two leave at once":    {before: "123 1 123", brokers: "H--", minISR: 2, want: "1 [1] [2 3]"},
		"limited to replicas":  {before: "123 1 123 +3", brokers: "HH-", minISR: 3, want: "1 [1 2] []"},
		"setting is lowered":   {before: "123 1 1", elr: "2", brokers: "H--", minISR: 1, want: "1 [1] []"},
		"legacy leader":        {before: "123 1 12", brokers: "H--", legacy: "1", minISR: 2, want: "1 [1] []"},
		"legacy follower":      {before: "123 1 12", brokers: "H--", legacy: "2", minISR: 2, want: "1 [1] []"},
		"returns as legacy":    {before: "123 x 1", elr: "2", brokers: "-H-", legacy: "2", minISR: 2, want: "-1 [1] []"},
		"silent leader":        {before: "123 1 1", elr: "2", brokers: "QHH", minISR: 2, want: "1 [1] [2]"},
		"leader is down":       {before: "123 1 1", elr: "2", brokers: "DHH", minISR: 2, want: "2 [2] [1]"},
		"too few to take over": {before: "123 1 1", elr: "2", brokers: "DH-", minISR: 2, want: "1 [1] [2]"},
		"clean before unclean": {before: "312 x 1", elr: "2", brokers: "-HH", minISR: 2, unclean: true, want: "2 [2] [1]"},
		"epoch before length": {
			before: "123 x 1", brokers: "-HH", unclean: true, want: "3 [3] []",
			logs: logs{2: {Epoch: 1, Offset: 9}, 3: {Epoch: 2, Offset: 7}},
		},
		"length without an epoch": {
			before: "123 x 1", brokers: "-HH", unclean: true, want: "3 [3] []",
			logs: logs{2: {Epoch: 1, Offset: 7}, 3: {Epoch: election.UnknownEpoch, Offset: 9}},
		},
		"no response comes last": {before: "123 x 1", brokers: "-HH", unclean: true, logs: logs{3: {}}, want: "3 [3] []"},
		"restored member": {
			before: "123 x 123", brokers: "HHH", minISR: 2, want: "2 [2 3] []",
			logs: logs{1: {Offset: 3}, 2: {Offset: 9, HighWatermark: 8}, 3: {Offset: 8}},
		},
		"unverified alone": {before: "123 x 12", unverified: "12", brokers: "H-H", logs: logs{1: {}}, want: "-1 [1 2] []"},
		"unverified and overdue": {
			before: "123 x 12", unverified: "1", brokers: "H-H", minISR: 2, overdue: true, want: "1 [1] [2]",
			logs: logs{1: {Offset: 5}, 3: {Offset: 7, HighWatermark: 5}},
		},
		"overdue in the ELR": {
			before: "123 x 2", elr: "1", unverified: "1", brokers: "H-H", minISR: 2, overdue: true, want: "1 [1] [2]",
			logs: logs{1: {Offset: 5}},
		},
		"overdue, but another replica knows of more": {
			before: "123 x 12", unverified: "1", brokers: "H-H", minISR: 2, overdue: true, want: "-1 [1 2] []",
			logs: logs{1: {Offset: 5}, 3: {Offset: 7, HighWatermark: 6}},
		},
		"overdue, but from an earlier run": {
			before: "123 x 1", unverified: "1", brokers: "H-H", overdue: true, logs: logs{1: {}}, want: "-1 [1] []",
		},
		"unverified with the best log": {
			before: "123 x 1", elr: "2", unverified: "1", brokers: "HH-", minISR: 2, want: "1 [1] [2]",
			logs: logs{1: {Offset: 9}, 2: {Offset: 8}},
		},
	} {
		p, c := parse(tt.before), brokers(tt.brokers)
		p.ELR, p.Unverified = ids(tt.elr), ids(tt.unverified)
		c.MinISR, c.Legacy, c.Unclean, c.Logs = tt.minISR, ids(tt.legacy), tt.unclean, tt.logs
		c.Overdue = tt.overdue
		next, _ := election.Failover(p, c)
		if got := fmt.Sprint(next.Leader, next.ISR, next.ELR); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// Logs of the same length hold other records if their last epochs differ.
func TestUnverifiedMemberStaysOnlyWithTheLeadersLog(t *testing.T) {
	best := election.LogEnd{Epoch: 4, Offset: 9}
	for other, want := range map[election.LogEnd]bool{
		best:                  true,
		{Epoch: 3, Offset: 9}: false,
		{Epoch: 4, Offset: 8}: false,
		{Epoch: election.UnknownEpoch, Offset: 9}: false,
	} {
		p, c := parse("123 x 12"), brokers("HH-")
		p.Unverified = ids("2")
		c.Logs = map[int32]election.LogEnd{1: best, 2: other}
		next, _ := election.Failover(p, c)
		if next.Leader != 1 || slices.Contains(next.ISR, 2) != want {
			t.Errorf("with the log %+v, %d leads the ISR %v", other, next.Leader, next.ISR)
		}
	}
}

// The replicas outside the ISR are the only ones that can show that its lone member was restored from a backup.
func TestLoneUnverifiedMemberIsComparedWithAllReplicas(t *testing.T) {
	p := parse("123 x 12")
	p.Unverified = ids("1")
	got := election.Compare(p, brokers("H-H"))
	if !got.Alone || !slices.Equal(got.Ask, ids("13")) || !slices.Equal(got.Absent, ids("2")) {
		t.Errorf("the comparison is %+v", got)
	}
}

func TestProspects(t *testing.T) {
	type logs = map[int32]election.LogEnd
	ahead := election.LogEnd{Offset: 7, HighWatermark: 6}
	for name, tt := range map[string]struct {
		before, elr, unverified, offline, legacy string
		logs                                     logs
		want                                     string
	}{
		"absent members":      {before: "123 x 1", elr: "2", want: "12"},
		"offline replica":     {before: "123 x 1", elr: "2", offline: "1", want: "2"},
		"legacy in the ELR":   {before: "123 x 1", elr: "2", legacy: "12", want: "1"},
		"from an earlier run": {before: "123 x 1", unverified: "1"},
		"no response yet":     {before: "123 x 12", unverified: "1", logs: logs{3: ahead}, want: "12"},
		"known to be short":   {before: "123 x 12", unverified: "1", logs: logs{1: {Offset: 5}, 3: ahead}, want: "2"},
	} {
		p, c := parse(tt.before), brokers("--H")
		p.ELR, p.Unverified = ids(tt.elr), ids(tt.unverified)
		c.Offline, c.Legacy, c.Logs = ids(tt.offline), ids(tt.legacy), tt.logs
		if got := election.Prospects(p, c); !slices.Equal(got, ids(tt.want)) {
			t.Errorf("%s: got %v, want %v", name, got, ids(tt.want))
		}
	}
}
