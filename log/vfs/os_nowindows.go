//go:build !windows

package vfs

func newOS() FS { return &osFS{} }
