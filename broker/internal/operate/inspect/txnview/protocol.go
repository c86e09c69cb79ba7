package txnview

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	Query       = protocol.Subject
	Report      = protocol.TxnReport
	Status      = protocol.TxnStatus
	Transaction = protocol.Transaction
	Partition   = protocol.HeldPartition
)

// Their values.
const (
	Open        = protocol.TxnOpen
	TwoPhase    = protocol.TxnTwoPhase
	Ending      = protocol.TxnEnding
	Replicating = protocol.TxnReplicating
	Hanging     = protocol.TxnHanging
	Unknown     = protocol.TxnUnknown
	Idle        = protocol.TxnIdle
)
