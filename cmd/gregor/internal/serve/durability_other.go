//go:build !linux

package serve

// DurabilityRisk knows only the file systems of Linux.
func DurabilityRisk(string) string { return "" }
