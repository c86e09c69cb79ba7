//go:build !linux

package diskspace

import (
	"errors"
	"time"
)

func isXFS(string) bool { return false }

func fileOverhang(string) (bytes int64, written time.Time, err error) {
	return 0, time.Time{}, errors.ErrUnsupported
}
