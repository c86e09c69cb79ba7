//go:build !unix

package security

import "io/fs"

func copyOwner(string, fs.FileInfo) error { return nil }
