//go:build !linux

package spare

import "os"

func lock(string) (unlock func(), ok bool) { return nil, false }

func allocate(*os.File) {}

func release(*os.File) bool { return false }
