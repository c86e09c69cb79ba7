package unfinished

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/replication/replica"
)

func TestOnlyRepeatedExpiriesAreAProblem(t *testing.T) {
	const s, m, lock = time.Second, time.Minute, 30 * time.Second
	for name, tt := range map[string]struct {
		expiries []time.Duration
		records  int64
		askedAt  time.Duration
		want     string
	}{
		"a lost worker":           {expiries: []time.Duration{0}, records: 10, askedAt: m},
		"a lost machine":          {expiries: []time.Duration{0, 2 * s, 29 * s}, records: 10, askedAt: m},
		"one lost every hour":     {expiries: []time.Duration{0, 60 * m, 120 * m}, records: 10, askedAt: 121 * m},
		"corrected some time ago": {expiries: []time.Duration{0, m, 2 * m}, records: 300, askedAt: 13 * m},
		"large polls": {
			expiries: []time.Duration{0, m}, records: 300, askedAt: 11 * m,
			want: "600 in jobs, up to 300 at once; let each worker take fewer",
		},
		"long jobs": {
			expiries: []time.Duration{0, lock}, records: 1, askedAt: m,
			want: "2 in jobs, one at a time; raise the group's",
		},
	} {
		var history lockHistory
		key, began := subscription{&replica.Topic{Name: "jobs"}, "workers"}, time.Unix(1e9, 0)
		for _, at := range tt.expiries {
			history.add(key, tt.records, lock, began.Add(at))
		}
		var got string
		for _, p := range (status{findings: history.findings("workers", began.Add(tt.askedAt))}).listed("workers") {
			got += p.Detail + "; " + p.Fix
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
