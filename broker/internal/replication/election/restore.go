package election

// EpochJump takes a leader epoch past all that lost metadata may have given to other replicas.
const EpochJump = 100_000

// Jumped reports whether a replica has found the metadata restored between two leader epochs.
func Jumped(from, to int32) bool { return to-from > EpochJump/2 }
