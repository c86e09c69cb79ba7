package integration_test

import (
	"fmt"
	"maps"
	"testing"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/testkit/brokertest"
)

func TestForEach(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		c.Member("live")
		c.CommitOffset("simple", "t", 7)
		got := map[string]string{}
		b.Groups().ForEach(func(g groupcoord.Summary, offsets groupcoord.Offsets) {
			got[g.ID] = fmt.Sprintf("%s %d", g.State, g.Members)
			for p, o := range offsets {
				got[g.ID] += fmt.Sprintf(" %s-%d=%d", p.Topic, p.Number, o.Offset)
			}
		})
		if want := map[string]string{"live": "Stable 1", "simple": "Empty 0 t-0=7"}; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
