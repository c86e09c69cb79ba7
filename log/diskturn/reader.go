package diskturn

import "time"

// Reader says on whose behalf a log is read; see log.FetchRequest.InTurn.
type Reader struct {
	Work Work
	// Deadline is set for records that leave by sendfile. They are loaded before the read returns, and the slice ends
	// with what has been loaded by then. Without it, each read of the slice's file takes its turn.
	Deadline time.Time
}
