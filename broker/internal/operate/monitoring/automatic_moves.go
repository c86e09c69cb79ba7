package monitoring

import (
	"strconv"

	"gregor/broker/internal/controlplane/automove"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// writeAutomaticMoves writes nothing for a single broker. The gauges are zero or empty unless this is the controller.
func writeAutomaticMoves(p *page, m *automove.Mover) {
	if m == nil {
		return
	}
	ended := p.counter("gregor_automatic_moves_total", "Automatic moves that have ended under this controller.")
	for _, kind := range []protocol.MoveKind{protocol.Replace, protocol.Balance} {
		ended.add(labels("kind", string(kind), "result", "finished"), m.Ended(kind, true))
		ended.add(labels("kind", string(kind), "result", "cancelled"), m.Ended(kind, false))
	}
	s, _ := m.Status()
	var remaining, blocked int64
	for _, move := range s.Moves {
		remaining += move.Total - move.Copied
	}
	for _, found := range m.Problems() {
		blocked |= oneIf(found.Kind == problem.ReplacementBlocked || found.Kind == problem.MoveStalled)
	}
	p.gauge("gregor_automatic_moves_in_progress", "Automatic moves in progress.").set(int64(len(s.Moves)))
	p.gauge("gregor_automatic_moves_queued", "Automatic moves that are planned and have not started.").set(int64(s.Queued))
	p.gauge("gregor_automatic_moves_remaining_bytes", "Bytes that the automatic moves in progress have to copy.").set(remaining)
	p.gauge("gregor_automatic_moves_paused", "Whether automatic moves are paused.").set(oneIf(s.Paused))
	p.gauge("gregor_automatic_moves_blocked", "Whether a replacement cannot start or a move has stalled.").set(blocked)
	maintenance := p.gauge("gregor_broker_in_maintenance", "On the controller, 1 for each broker in maintenance.")
	for _, id := range s.Maintenance {
		maintenance.add(labels("broker", strconv.Itoa(int(id))), 1)
	}
}
