package election_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/replication/election"
)

// withDisks reads the disks of brokers 1 and up: working (.), slow, Recovering, Lagging, Full or stalled (X).
func withDisks(c election.Conditions, letters string) election.Conditions {
	c.Disks = map[int32]diskwatch.Report{}
	for i, letter := range letters {
		if letter == 'L' {
			c.Disks[int32(i+1)] = diskwatch.Report{Level: diskwatch.Recovering, Cause: diskwatch.Lagging}
		} else if letter != '.' {
			c.Disks[int32(i+1)] = diskwatch.Report{Level: diskwatch.Level(strings.IndexRune(".sRFX", letter))}
		}
	}
	return c
}

func TestFailoverFromDisks(t *testing.T) {
	for _, tt := range []struct {
		before, brokers, disks string
		minISR                 int
		want                   string
	}{
		{"123 1 123", "HHH", "X..", 2, "123 2 23"},
		{"123 1 123", "HHH", ".X.", 2, "123 1 13"},
		{"123 1 123", "HHH", "F..", 2, "123 2 123"}, // it still copies
		{"123 1 123", "HHH", "s..", 2, "123 1 123"},
		{"123 1 123", "HHH", "R..", 2, "123 1 123"},
		{"123 1 123", "HHH", "XR.", 2, "123 3 23"},
		{"12 1 12", "HH", "X.", 1, "12 2 2"},
		{"12 1 12", "HH", "X.", 2, "12 2 12"},
		{"123 1 123", "HHH", "XX.", 2, "123 3 123"},
		// A disk that lags is no reason for an unplanned move, and better than one that hangs.
		{"123 1 123", "HHH", "L..", 2, "123 1 123"},
		{"123 1 123", "HHH", "LX.", 2, "123 1 13"},
		{"123 1 123", "HHH", "XL.", 2, "123 3 23"},
		{"12 1 12", "HH", "XL", 1, "12 2 2"},
		// A fault of all disks, as it begins, lasts and ends.
		{"123 1 123", "HHH", "Xss", 2, "123 1 123"},
		{"123 1 123", "HHH", "sXs", 2, "123 1 123"},
		{"123 1 123", "HHH", "XXX", 1, "123 1 123"},
		{"123 1 123", "HHH", "FFF", 1, "123 1 123"},
		{"123 1 123", "HHH", "XRR", 2, "123 1 123"},
		{"123 1 123", "HHH", "RRX", 2, "123 1 123"},
		// Nobody can take over.
		{"123 1 1", "HHH", "X..", 1, "123 1 1"},
		{"12 1 12", "HQ", "X.", 1, "12 1 12"},
		// The leader is gone, and any member is better than none.
		{"123 1 123", "-HH", ".F.", 2, "123 3 23"},
		{"123 1 123", "-HH", ".s.", 2, "123 2 23"},
		{"123 1 12", "-HH", ".X.", 1, "123 2 2"},
	} {
		c := withDisks(brokers(tt.brokers), tt.disks)
		c.MinISR, c.Unclean = tt.minISR, true
		got, _ := election.Failover(parse(tt.before), c)
		check(t, tt, tt.before, got, tt.want)
		if _, reason := election.Failover(got, c); reason != "" {
			t.Errorf("%+v: the result changes again: %s", tt, reason)
		}
	}
}

func TestPreferredLeaderNeedsItsDisks(t *testing.T) {
	for disks, want := range map[string]string{
		"s..": "", "L..": "slow disk", "R..": "is recovering", "F..": "cannot store", "X..": "cannot store",
	} {
		_, err := election.Preferred(parse("123 2 123"), withDisks(brokers("HHH"), disks))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", disks, err, want)
		}
	}
}

func TestAvoidSlowDisk(t *testing.T) {
	for _, tt := range []struct{ before, brokers, disks, want string }{
		{"123 1 123", "HHH", "L..", "123 2 123"},
		{"123 1 123", "HHH", "LL.", "123 3 123"},
		{"123 1 123", "HHH", "s..", "123 1 123"},
		{"123 1 123", "HHH", "LsR", "123 1 123"},
		{"123 1 12", "HQH", "L..", "123 1 12"},
	} {
		got, _ := election.AvoidSlowDisk(parse(tt.before), withDisks(brokers(tt.brokers), tt.disks))
		check(t, tt, tt.before, got, tt.want)
	}
}
