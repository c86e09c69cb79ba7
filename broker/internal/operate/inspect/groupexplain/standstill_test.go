package groupexplain

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/operate/inspect/groupview"
)

// alsoReading gives the consumer the partition of other as its next one.
func alsoReading(other *facts) func(*facts) {
	return func(f *facts) {
		p := other.view.Partitions[0]
		p.Partition = int32(len(f.view.Partitions))
		f.view.Partitions = append(f.view.Partitions, p)
		at := group.Partition{Topic: p.Topic, Number: p.Partition}
		f.flows[at] = other.flows[orders]
		if commit, ok := other.commits[orders]; ok {
			f.commits[at] = commit
		}
	}
}

func TestStuckConsumerPointsOnlyAtAKnownPartition(t *testing.T) {
	const (
		s, m   = time.Second, time.Minute
		known  = "its offset in orders-0 has stayed at 6000"
		either = "whether it has stopped in orders-0 at 6000 or orders-1"
	)
	uncommitted := func(f *facts) {
		f.view.Partitions[0].Offset, f.view.Partitions[0].Lag, f.commits = nil, groupview.Lag{}, nil
	}
	empty := func(f *facts) { f.view.Partitions[0].End = new(int64) }
	unmeasured := func(f *facts) { f.view.Partitions[0].Lag = groupview.Lag{Unmeasured: 1} }
	stuck := func(changes ...func(*facts)) *facts { return consumer(9, 5*m, 5*m, changes...) }
	behind, caughtUp := alsoReading(consumer(9, 3*m, 3*m)), alsoReading(consumer(0, 0, 5*m))
	crashing := leaving(grouphistory.Left, 3, 2, 1)
	for name, tt := range map[string]struct {
		facts *facts
		want  string
	}{
		"the other is read to its end":    {stuck(caughtUp), known},
		"the other moves on":              {stuck(alsoReading(consumer(9, 2*s, s))), known},
		"the other has only a new record": {stuck(alsoReading(consumer(1, s, 5*m))), known},
		"the other is empty":              {stuck(alsoReading(consumer(0, 0, 0, uncommitted, empty))), known},
		"crash loop with one behind":      {stuck(caughtUp, crashing), known},

		"the other is stuck too":         {stuck(behind), either},
		"the other stopped a bit later":  {consumer(9, 130*s, 130*s, alsoReading(consumer(9, 130*s, 110*s))), either},
		"the other stopped much later":   {consumer(9, 50*m, 50*m, behind), either},
		"the other has no commit":        {stuck(alsoReading(consumer(9, 0, 0, uncommitted))), either},
		"the other cannot be measured":   {stuck(alsoReading(consumer(9, 0, 0, unmeasured))), either},
		"crash loop with two behind":     {stuck(alsoReading(stuck()), crashing), either},
		"too seldom to tell, two behind": {stuck(hasRunFor(0), alsoReading(stuck(hasRunFor(0)))), either},
		"many": {
			stuck(caughtUp, behind, behind, behind, behind),
			"orders-0 at 6000, orders-2 at 6000, orders-3 at 6000 or 2 other partitions.",
		},
	} {
		got := tt.facts.explanation().Consumers[0]
		trouble, _ := tt.facts.trouble()
		if (got.StuckAt != nil) != (tt.want == known) {
			t.Errorf("%s: it points at %v: %s", name, got.StuckAt, got.Text)
		}
		if !strings.Contains(got.Text, tt.want) || !strings.Contains(trouble.Text, tt.want) {
			t.Errorf("%s: explain says %q and health says %q, want %q", name, got.Text, trouble.Text, tt.want)
		}
	}
}
