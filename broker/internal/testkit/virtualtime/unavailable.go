//go:build !simulation && (!virtualtime || go1.28)

package virtualtime

// Available reports whether this build can call Test.
const Available = false

func setMutexWaitsIdle(bool) bool { return false }
