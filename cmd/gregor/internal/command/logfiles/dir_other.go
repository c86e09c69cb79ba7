//go:build !unix

package logfiles

func isLocked(string) bool { return false }

func checkOwner(string) error { return nil }
