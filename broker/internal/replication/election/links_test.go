package election_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/election"
)

func TestOneEndOfACutLinkStopsLeading(t *testing.T) {
	link := map[int32][]int32{1: {2}, 2: {1}}
	for _, tt := range []struct {
		name, before, brokers string
		unreached             map[int32][]int32
		minISR                int
		want                  string
	}{
		{"no cut", "213 2 213", "HHH", nil, 2, "213 2 213"},
		{"the successor reaches all", "213 2 213", "HHH", link, 2, "213 3 213"},
		{"the other end has left the ISR", "213 2 23", "HHH", link, 2, "213 3 23"},
		{"the other end has no replica", "234 2 234", "HHHH", link, 2, "234 3 234"},
		{"the other end stays", "123 1 123", "HHH", link, 2, "123 1 123"},
		{"one direction", "213 2 213", "HHH", map[int32][]int32{1: {2}}, 2, "213 3 213"},
		{"more cut links", "145 1 145", "HHHHH", map[int32][]int32{1: {2, 3}}, 2, "145 4 145"},
		{"fewer cut links", "345 3 345", "HHHHH", map[int32][]int32{1: {2, 3}}, 2, "345 3 345"},
		{"two links", "245 2 245", "HHHHH", map[int32][]int32{1: {2}, 3: {4}}, 2, "245 5 245"},
		{"the other end is silent to all", "213 2 23", "QHH", link, 2, "213 2 23"},
		{"the only replica", "2 2 2", "HHH", link, 1, "2 2 2"},
		{"only the two ends", "21 2 21", "HHH", link, 1, "21 2 21"},
		{"the third is not in sync", "213 2 21", "HHH", link, 2, "213 2 21"},
		{"the third is stopping", "213 2 213", "HHS", link, 2, "213 2 213"},
		{"the leader cannot commit", "213 2 213", "HHH", link, 3, "213 2 213"},
		{"no leader", "213 x 23", "HHH", link, 2, "213 x 23"},
	} {
		c := brokers(tt.brokers)
		c.Unreached, c.MinISR = tt.unreached, tt.minISR
		got, err := election.AvoidCutLink(parse(tt.before), c)
		check(t, tt.name, tt.before, got, tt.want)
		if (err == nil) != (tt.want != tt.before) {
			t.Errorf("%s: error %v", tt.name, err)
		}
		if err != nil {
			continue
		}
		if _, err := election.AvoidCutLink(got, c); !errors.Is(err, kerr.ElectionNotNeeded) {
			t.Errorf("%s: a second decision gives %v", tt.name, err)
		}
		if _, reason := election.Failover(got, c); reason != "" {
			t.Errorf("%s: a failover follows, because %s", tt.name, reason)
		}
		if _, err := election.Preferred(got, c); !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
			t.Errorf("%s: a preferred election during the cut gives %v", tt.name, err)
		}
		c.Unreached = nil
		if _, err := election.Preferred(got, c); err != nil {
			t.Errorf("%s: a preferred election after the cut gives %v", tt.name, err)
		}
	}
}
