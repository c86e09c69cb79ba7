package replay

import (
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const skew = 5 * time.Minute

func newDisk(t *testing.T) *crashfs.FS {
	disk := crashfs.New()
	want(t, errors.Join(disk.MkdirAll("/a"), disk.MkdirAll("/b"), disk.SyncAll("/")), "<nil>")
	return disk
}

func start(fsys vfs.FS) *Cache {
	return New(fsys, []string{"/a", "/b"}, slog.New(slog.DiscardHandler), time.Now)
}

func add(c *Cache, id int, made time.Time) error {
	return c.Add("alice", fmt.Append(nil, id), made, skew)
}

func want(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("got %v, want %s", err, text)
	}
}

func TestNoLoginIsAcceptedAgainAfterAPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rng, disk := rand.New(rand.NewPCG(1, 2)), newDisk(t)
		var accepted []time.Time
		watched := faultfs.New(disk)
		watched.Observe(func(op faultfs.Op) {
			if (op.Kind == faultfs.Write || op.Kind == faultfs.Sync) && rng.IntN(100) > 0 {
				return
			}
			after := start(disk.CrashClone(rng, crashfs.Random()))
			for id, made := range accepted {
				if add(after, id, made) == nil {
					t.Errorf("login %d is accepted again after a power cut before %v", id, op)
				}
			}
		})
		c := start(watched)
		for id := range 3 * spareRecords {
			time.Sleep(5 * time.Second)
			made := time.Now().Add(time.Duration(rng.Int64N(int64(2*skew))) - skew)
			want(t, add(c, id, made), "<nil>")
			accepted = append(accepted, made)
		}
		synctest.Wait()
		if c.Close(); len(c.entries) > 125 || c.journal.size > 2*spareRecords*recordSize || len(disk.OpenFiles()) > 0 {
			t.Errorf("%d entries, %d bytes and the open files %v remain", len(c.entries), c.journal.size, disk.OpenFiles())
		}
		want(t, add(start(disk), -1, time.Now().Add(-skew)), "<nil>") // a restart does not lock out slow clocks
	})
}

func TestOnlyOneOfConcurrentCopiesIsAccepted(t *testing.T) {
	c, made := start(newDisk(t)), time.Now()
	var accepted atomic.Int32
	var group sync.WaitGroup
	for i := range 200 {
		group.Go(func() {
			if add(c, i/10, made) == nil {
				accepted.Add(1)
			}
		})
	}
	if group.Wait(); accepted.Load() != 20 {
		t.Errorf("got %d logins, want 20", accepted.Load())
	}
}

func TestOneClientCannotFillTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(newDisk(t))
		c.limit = 200
		for id := range 100 {
			want(t, add(c, id, time.Now()), "<nil>")
		}
		want(t, add(c, 100, time.Now()), "too many")
		for id := range 100 {
			want(t, c.Add(fmt.Sprint(id), nil, time.Now(), skew), "<nil>")
		}
		want(t, c.Add("last", nil, time.Now(), skew), "too many")
		time.Sleep(skew + time.Second)
		want(t, add(c, 100, time.Now()), "<nil>")
	})
}

func TestFullDisks(t *testing.T) {
	for path, refusal := range map[string]string{"/a/": "is a replay", "": "may be a replay"} {
		synctest.Test(t, func(t *testing.T) {
			disk := faultfs.New(newDisk(t))
			c, made := start(disk), time.Now()
			want(t, add(c, 1, made), "<nil>")
			repair := disk.Add(faultfs.Rule{Kind: faultfs.Write, Path: path, Err: syscall.ENOSPC})
			want(t, add(c, 2, made), "<nil>")
			want(t, add(start(disk), 2, made), refusal)
			repair()
			time.Sleep(retryInterval)
			want(t, add(c, 3, made), "<nil>")
			want(t, add(start(disk), 2, made), "is a replay")
			want(t, add(start(disk), 4, made), "<nil>")
		})
	}
}

func TestLoginThatARestartWouldForgetIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := faultfs.New(newDisk(t))
		disk.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})
		c, ahead := start(disk), time.Now().Add(time.Second)
		want(t, add(c, 1, ahead), "<nil>")
		want(t, add(start(disk), 1, ahead), "may be a replay")
		want(t, add(c, 2, time.Now().Add(time.Minute)), ErrNotSaved.Error())

		disk.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.EIO})
		time.Sleep(retryInterval)
		want(t, add(c, 3, time.Now()), ErrNotSaved.Error())
		want(t, add(c, 4, time.Now()), ErrNotSaved.Error())
	})
}

func TestStalledDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, resume := faultfs.New(newDisk(t)), make(chan struct{})
		disk.Add(faultfs.Rule{Kind: faultfs.Sync, Block: resume})
		c, made := start(disk), time.Now()
		want(t, errors.Join(add(c, 1, made), add(c, 2, made)), ErrNotSaved.Error())
		want(t, add(c, 2, made), "is a replay")
		close(resume)
		synctest.Wait()
		want(t, add(start(disk), 2, made), "is a replay")
	})
}

// version1 is a journal with the floor 5, and the authenticator "1" of alice at 9 microseconds.
const version1 = "677265676f722d7265706c61792d7631000000000000000000000005da0ddc74" +
	"6b86b273ff34fce19d6b804eff5a3f572bd806c90000000000000009e8e1776c"

func TestStoredJournalIsRead(t *testing.T) {
	content, _ := hex.DecodeString(version1)
	c := New(newDisk(t), []string{"/a"}, slog.New(slog.DiscardHandler), func() time.Time { return time.Unix(1, 0) })
	want(t, c.journal.create("/a", content), "<nil>")
	want(t, add(c, 1, time.UnixMicro(9)), "is a replay")
	want(t, add(c, 2, time.UnixMicro(5)), "may be a replay")
	want(t, add(c, 2, time.UnixMicro(6)), "<nil>")
}

func FuzzDecode(f *testing.F) {
	content, _ := hex.DecodeString(version1)
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		decode(content, func(e entry) {
			if !strings.Contains(string(content), string(e.appendTo(nil))) {
				t.Errorf("%v is not in the journal", e)
			}
		})
	})
}
