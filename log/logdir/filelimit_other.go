//go:build !unix

package logdir

func processFileLimit() int { return noFileLimit }
