package mirror

import (
	"testing"

	"gregor/internal/protocol/mirrorapi"
)

func TestOnlyALateFailoverWarnsOfRetention(t *testing.T) {
	for lagMs, want := range map[int64]int{5000: 0, 3_600_000: 1} {
		topic := mirrorapi.Topic{State: mirrorapi.Mirroring}
		topic.LagMs = lagMs
		if got := retentionWarnings([]mirrorapi.Topic{topic, topic}); len(got) != want {
			t.Errorf("%d ms behind: got %q, want %d warnings", lagMs, got, want)
		}
	}
}
