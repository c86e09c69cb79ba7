//go:build !linux

package vfs

import (
	"os"
	"syscall"
)

func kernelReportsSyncfs() bool { return false }

func fsReportsSyncfs(*os.File) bool { return false }

func syncfs(*os.File) error { return ErrUnsupported }

type diskCache struct{}

func (*diskCache) flush(*os.File) error { return ErrUnsupported }

func openPlain(name string, flag int) (*os.File, error) { return os.OpenFile(name, flag, fileMode) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = d.Sync()
	if closeErr := d.Close(); err == nil {
		err = closeErr
	}
	return err
}

func datasync(f *os.File, _ syscall.RawConn) error { return f.Sync() }

func preallocate(*os.File, syscall.RawConn, int64) error { return ErrUnsupported }

func (*osFile) writeback(int64, int64, bool) error { return ErrUnsupported }
