package follower

import (
	"time"

	"gregor/internal/invariants"
)

const (
	// largeResponse is the size of the records from which the cost of one more round does not matter.
	largeResponse = 16 << 10
	// slowSync is the duration from which a sync is long compared with a round.
	slowSync = 700 * time.Microsecond
	// syncSmoothing is the inverse of the weight that one slow sync has in the estimate.
	syncSmoothing = 32
	// aheadResponses is for how many responses with records a fetcher stays ahead after the last for which that paid.
	aheadResponses = 4
)

// fetchingAheadPays reports whether it is worth fetching during a sync, which can cost an empty round for each one.
// backlog says that the records of a response have reached the leader during the previous sync.
func fetchingAheadPays(backlog bool, responseBytes int, syncTime time.Duration) bool {
	isLarge := responseBytes >= invariants.Threshold("follower-backlog", largeResponse, 256)
	return backlog && (isLarge || syncTime >= slowSync)
}

// gate decides whether a fetcher fetches ahead. The first evidence of a backlog on a connection is always the leader's
// protocol.BacklogTag, so the gate never opens for a leader that does not know read offsets.
type gate struct {
	syncTime time.Duration // an estimate for the faster syncs
	credit   int           // the responses for which it stays open
}

func (g *gate) isOpen() bool { return g.credit > 0 }

func (g *gate) shut() { g.credit = 0 }

// noteResponse takes a response with records into account.
func (g *gate) noteResponse(backlog bool, bytes int) {
	if fetchingAheadPays(backlog, bytes, g.syncTime) {
		g.credit = aheadResponses
	} else {
		g.credit = max(g.credit-1, 0)
	}
}

// noteSync takes the duration of a sync into account. The estimate falls faster than it rises, because a sync that has
// only waited for the CPU must not open the gate: further rounds would take more of it.
func (g *gate) noteSync(took time.Duration) {
	if took < g.syncTime {
		g.syncTime = (g.syncTime + took) / 2
		return
	}
	g.syncTime += (min(took, 2*slowSync) - g.syncTime) / syncSmoothing
}
