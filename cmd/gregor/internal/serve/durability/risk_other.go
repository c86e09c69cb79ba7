//go:build !linux

package durability

// Risk knows only the file systems of Linux.
func Risk(string) string { return "" }
