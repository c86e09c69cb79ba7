//go:build !unix

package bucket

func newPartBuffer() *partBuffer { return &partBuffer{make([]byte, partBytes)} }
