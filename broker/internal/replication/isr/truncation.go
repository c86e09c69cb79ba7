package isr

// Epochs is a log with its leader epochs, such as a *log.Log.
type Epochs interface {
	EndOffset() int64
	// EpochEnd returns the newest epoch of the log that is not above epoch, and the offset at which it ends.
	EpochEnd(epoch int32) (floor int32, end int64, ok bool)
}

// Truncation returns the offset to which a follower truncates its log when the leader has answered that their newest
// common epoch is at most epoch, and that it ends at end. If the follower does not have that epoch, the logs may still
// differ below the result, and the next fetch finds out (KIP-279).
func Truncation(follower Epochs, epoch int32, end int64) int64 {
	if _, ownEnd, ok := follower.EpochEnd(epoch); ok {
		end = min(end, ownEnd)
	}
	return min(end, follower.EndOffset())
}
