package leader

import (
	"log/slog"
	"strings"
	"testing"

	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
)

func TestOnlyTheNewestLeaderWarnsOfLostRecords(t *testing.T) {
	const newestEpoch = 3
	for epoch, wantsWarning := range map[int32]bool{newestEpoch - 1: false, newestEpoch: true} {
		var logged strings.Builder
		s := &Session{shared: &Shared{Logger: slog.New(slog.NewTextHandler(&logged, nil))}, epoch: epoch}
		var state plan.State
		state.LocalStart = 20
		state.Remote = &segments.Set{Finished: []segments.Segment{{Start: 0, End: 9}}}
		state.Remote.LeaderEpoch = newestEpoch
		if _, err := s.claim(&state); err != nil {
			t.Fatal(err)
		}
		if hasWarned := logged.Len() > 0; hasWarned != wantsWarning {
			t.Errorf("the leader of epoch %d logs %q, want a warning: %t", epoch, logged.String(), wantsWarning)
		}
	}
}
