//go:build simulation && !linux

package simulation

func preferHugePages() {}
