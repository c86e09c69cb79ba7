//go:build !linux && !darwin && !freebsd && !windows

package vfs

func usage(string) (Usage, error) { return Usage{}, ErrUnsupported }
