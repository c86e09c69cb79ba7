package rules

import "testing"

func TestStandstill(t *testing.T) {
	behind := func(int64) Reports { return Reports{{SourceEnd: 9}} }
	for name, c := range map[string]struct {
		reports        func(round int64) Reports
		limited, still bool
	}{
		"caught up":            {reports: func(int64) Reports { return Reports{{SourceEnd: 9, HighWatermark: 9}} }},
		"behind":               {reports: behind, still: true},
		"waiting for the rate": {reports: behind, limited: true},
		"no leader":            {reports: func(int64) Reports { return Reports{nil} }, still: true},
		"waiting for its turn": {reports: func(n int64) Reports { return Reports{{SourceEnd: 9}, {HighWatermark: n}} }},
		"refused":              {reports: func(n int64) Reports { return Reports{{Reason: "no"}, {HighWatermark: n}} }, still: true},
		"rolling restart": {reports: func(n int64) Reports {
			reports := Reports{{}, {}, {}}
			reports[n/2] = nil
			return reports
		}},
	} {
		var s Standstill
		for round := range int64(6) {
			err := s.Observe(map[string]Reports{"t": c.reports(round)}, c.limited, 3)
			if want := c.still && round >= 2; (err != nil) != want {
				t.Errorf("%s, round %d: %v", name, round, err)
			}
		}
	}
}
