package fetcher

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/mirrorapi"
)

func TestEpochsShowATruncationThatCompactionHides(t *testing.T) {
	for name, c := range map[string]struct {
		epochEnd  int64
		code      int16
		restarted bool
		keepsLast bool
		wantEnd   int64
		fails     bool
	}{
		"truncated":           {epochEnd: 1, wantEnd: 2, fails: true},
		"after a restart":     {epochEnd: 1, restarted: true, wantEnd: 2, fails: true},
		"clean election":      {epochEnd: 2, wantEnd: 3},
		"unknown epoch":       {epochEnd: -1, wantEnd: 3},
		"the records match":   {epochEnd: 1, keepsLast: true, wantEnd: 3},
		"denied":              {code: kerr.ClusterAuthorizationFailed.Code, wantEnd: 3},
		"leader is not ready": {code: kerr.NotLeaderForPartition.Code, wantEnd: 2},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.keys["cleanup.policy"] = "compact"
				l := w.logs[0]
				l.write("common")
				l.write("last")
				w.start()
				if c.restarted {
					w.kill()
					w.start()
				}
				w.setState(mirrorapi.Paused)
				w.then(func() {})
				w.locked(func() {
					if !c.keepsLast {
						l.batches = l.batches[:1]
					}
					l.write("next")
					l.epochEnd, l.epochCode = &c.epochEnd, c.code
					w.epoch++
				})
				w.setState(mirrorapi.Mirroring)
				w.then(func() {})
				if r := w.report(0); r.End != c.wantEnd || strings.Contains(r.Failure, "truncated") != c.fails {
					w.t.Fatalf("got %+v", r)
				}
			})
		})
	}
}
