package log

import (
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/log/vfs/faultfs"
)

func TestAFileIsNotMissingWhileItsDirectoryIsRenamed(t *testing.T) {
	for _, outcome := range []error{nil, syscall.ENOSPC} {
		synctest.Test(t, func(t *testing.T) {
			seam := faultfs.New(newFS(t))
			l := mustOpen(t, options(seam))
			defer l.Abandon()
			const to = testDir + "-renamed"
			proceed := make(chan struct{})
			seam.Add(faultfs.Rule{Kind: faultfs.Rename, Times: 1, Err: syscall.EXDEV})
			seam.Add(faultfs.Rule{Block: proceed, Err: outcome, Match: func(op faultfs.Op) bool { return op.To == to }})
			go func() {
				if err := l.Rename(to); (err == nil) != (outcome == nil) {
					t.Errorf("the rename has ended with %v, want %v", err, outcome)
				}
			}()
			synctest.Wait()
			go func() {
				f, err := l.openRead(fileName(0, logExt))
				if err != nil {
					t.Error(err)
					return
				}
				f.Close()
			}()
			synctest.Wait()
			close(proceed)
			synctest.Wait()
		})
	}
}
