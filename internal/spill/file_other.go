//go:build !linux

package spill

import "gregor/log/vfs"

const supported = false

func createFile(string, int, int64) (vfs.File, error) { return nil, nil }

func allocateOffHeap(size int) ([]byte, error) { return make([]byte, size), nil }

func freeOffHeap([]byte) {}
