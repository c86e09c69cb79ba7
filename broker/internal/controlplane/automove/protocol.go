package automove

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	Order      = protocol.MoveOrder
	Status     = protocol.AutomaticMoves
	Absence    = protocol.Absence
	MoveStatus = protocol.AutomaticMove
	Kind       = protocol.MoveKind
)

// Their values.
const (
	Replace = protocol.Replace
	Balance = protocol.Balance
)
