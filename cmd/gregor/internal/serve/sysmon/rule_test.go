package sysmon

import (
	"testing"
	"time"
)

func TestPays(t *testing.T) {
	for _, c := range []struct {
		name           string
		switches       int64
		cpu            time.Duration
		occupied, want bool
	}{
		{"idle", 10, 0, false, false},
		{"small requests", 16000, 250 * time.Millisecond, false, true},
		{"few requests do not start it", 2000, 20 * time.Millisecond, false, false},
		{"nor do they end it", 2000, 20 * time.Millisecond, true, true},
		{"its own switches do not keep it going", 600, 5 * time.Millisecond, true, false},
		{"busy", 16000, 1500 * time.Millisecond, true, false},
	} {
		from := usage{at: time.Unix(100, 0), cpu: time.Hour, switches: 1e6}
		to := usage{at: from.at.Add(time.Second), cpu: from.cpu + c.cpu, switches: from.switches + c.switches}
		if got := pays(from, to, 2, c.occupied); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
