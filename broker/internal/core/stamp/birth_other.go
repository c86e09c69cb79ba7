//go:build !linux

package stamp

// Birth is known only on Linux. On macOS a copy can have the creation time of its original.
func Birth(string) (nanoseconds int64, ok bool) { return 0, false }
