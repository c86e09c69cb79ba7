package brokerview

import (
	"context"

	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
)

// Moves is the state of the automatic moves.
type Moves = protocol.AutomaticMoves

// ReadMoves returns nil for a single broker, and if the controller does not answer or the user may not ask it.
func ReadMoves(ctx context.Context, c relay.Caller) *Moves {
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	moves, err := automove.ReadStatus(ctx, c)
	if err != nil {
		return nil
	}
	return &moves
}
