package brokerview

import (
	"strings"
	"testing"

	"gregor/broker/internal/operate/inspect/groupexplain"
)

func TestAdviceForASlowGroup(t *testing.T) {
	for share, want := range map[bool]string{false: "up to one for each partition", true: "add workers"} {
		got := groupProblems([]groupexplain.Trouble{{Group: "g", Problem: "slow", Share: share}}, 1)[0]
		if !strings.Contains(got.Fix, want) {
			t.Errorf("share=%v: got %q, want %q", share, got.Fix, want)
		}
	}
}
