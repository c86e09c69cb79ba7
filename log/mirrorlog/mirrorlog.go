package mirrorlog

// Role switches a log between its clients and a mirror.
type Role interface {
	// Set says whether the log is a mirror. While it is, the appends of clients fail with log.ErrNotLeader.
	Set(mirror bool)
	// SetFork makes the log ignore the producers of the batches below the fork.
	SetFork(Fork)
	// FirstLocal returns the offset below which it does so.
	FirstLocal() int64
	// Open returns the only Writer of a mirror that leads under the given epoch, or log.ErrNotLeader.
	Open(epoch int32) (Writer, error)
}

// Writer changes the log of a mirror. It becomes void with Close, the next Open, another leader epoch or the end of the
// mirror, and then fails with log.ErrNotLeader. Only Err and Close may be called concurrently with other methods.
type Writer interface {
	// Append is log.Follower.Append, except that it first stamps the local leader epoch into records.
	Append(records []byte) (int, error)
	// SkipTo appends an empty batch, so that the log ends at the given offset.
	SkipTo(end int64) error
	// MoveStart is log.Follower.MoveStart.
	MoveStart(start int64) (moved bool, err error)
	// BatchAt returns the batch that holds offset or follows it. It returns nil below the log start and at the end.
	BatchAt(offset int64) ([]byte, error)
	// Stop ends the open transactions and appends the reset marker. It continues where an earlier call with the same
	// ID ended, on this replica or another.
	Stop(StopOptions) (Stopped, error)
	// Err is nil while the Writer can write.
	Err() error
	Close()
}

// StopOptions say how a mirror ends.
type StopOptions struct {
	// ID tells these markers from those that were copied from another mirror.
	ID [16]byte
	// StoresFork promises that every replica gets Role.SetFork before a client appends to it. A log without transactions
	// then gets no marker, which some clients would hand to the application.
	StoresFork bool
	// Committed are the producers whose open transactions the source has committed. The others are aborted.
	Committed []Producer
}

// Stopped is the result of a stop, which is complete when the high watermark reaches End.
type Stopped struct {
	Fork    int64 // the first offset that did not come from the source
	End     int64
	Aborted []Transaction
}

// Transaction is a transaction that a stop has aborted.
type Transaction struct {
	ProducerID  int64
	FirstOffset int64
}
