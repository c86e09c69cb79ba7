package recordview

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	SearchQuery = protocol.SearchQuery
	Source      = protocol.Source
	Found       = protocol.Found
	Gaps        = protocol.Gaps
	Unavailable = protocol.Unavailable
	Record      = protocol.Record
	Field       = protocol.Field
	Header      = protocol.Header
	Decoded     = protocol.Decoded
)
