package recordmatch

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	Filter = protocol.Filter
)
