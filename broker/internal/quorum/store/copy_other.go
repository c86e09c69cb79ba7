//go:build !linux

package store

// birthTime is not known elsewhere. On macOS a copy can have the creation time of its original.
func birthTime(string) (nanoseconds int64, ok bool) { return 0, false }
