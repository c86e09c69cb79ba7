package wire

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/spill"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/diskturn"
)

func spillArea(dirs []string) *spill.Area { return &spill.Area{HeapBytes: 2 << 20, Dirs: dirs} }

func runningWithLittleMemory(t *testing.T, handle handlerFunc, dirs ...string) (*Server, string) {
	return running(t, Config{Handler: handle, Spill: spillArea(dirs), QueuedBytes: 1 << 20, MaxDecodedBytes: 8 << 20})
}

// filesIn counts the open files of dir. None may be mapped, because a page fault could wait for the disk.
func filesIn(t *testing.T, dir string) (n int) {
	if maps, err := os.ReadFile("/proc/self/maps"); err != nil || bytes.Contains(maps, []byte(dir)) {
		t.Errorf("a file is mapped, or: %v", err)
	}
	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	for _, descriptor := range descriptors {
		if name, _ := os.Readlink(descriptor); strings.HasPrefix(name, dir) {
			n++
		}
	}
	return n
}

// loaded passes on each request with its records whole.
func loaded(t *testing.T, next handlerFunc) handlerFunc {
	return func(ctx context.Context, req *Request) Reply {
		if req.Spilled == nil {
			return next(ctx, req)
		}
		number := 0
		for _, topic := range req.Body.(*kmsg.ProduceRequest).Topics {
			for i, p := range topic.Partitions {
				records, err := req.Spilled.Load(number)
				if err != nil || !bytes.Equal(p.Records, records[:min(len(records), SpilledPrefix)]) {
					t.Errorf("partition %d does not begin with its prefix: %v", number, err)
				}
				if p.Records != nil {
					topic.Partitions[i].Records = append([]byte{}, records...)
				}
				req.Spilled.Unload()
				number++
			}
		}
		return next(ctx, req)
	}
}

func TestSpilledFrameIsDecodedLikeAnyOther(t *testing.T) {
	noise := make([]byte, 3<<20)
	seedtest.Noise(t).Read(noise)
	reencode := func(_ context.Context, req *Request) Reply {
		if req.Spilled == nil {
			t.Error("the frame is on the heap")
		}
		body := req.Body.AppendTo(nil)
		return Reply{Body: encoded(func(p *Payload) { p.Buf = append(p.Buf, body...) })}
	}
	test := func(t *testing.T, _ *Server, c client) {
		for _, version := range []int16{0, 3, 8, 9, 13} {
			r := produceRequest(version, -1, 0)
			r.TransactionID = new("id")
			r.UnknownTags.Set(7, []byte("tag"))
			for _, size := range []int{1, SpilledPrefix, SpilledPrefix + 1, 5000, len(noise), 200} {
				p := kmsg.ProduceRequestTopicPartition{Partition: int32(size), Records: noise[len(noise)-size:]}
				p.UnknownTags.Set(9, []byte("tag"))
				r.Topics[0].Partitions = append(r.Topics[0].Partitions, p, kmsg.ProduceRequestTopicPartition{})
			}
			r.Topics = append(r.Topics, r.Topics[0])
			c.send(frame(r, 1))
			if _, got := c.recv(); !bytes.HasSuffix(got, r.AppendTo(nil)) {
				t.Errorf("version %d: the request has changed", version)
			}
		}
	}
	cfg := Config{Handler: loaded(t, reencode), Spill: spillArea([]string{t.TempDir()}), MaxDecodedBytes: 16 << 20}
	s, addr := running(t, cfg)
	test(t, s, dial(t, addr))
	overTLS(t, cfg, test)
}

func TestMalformedSpilledFrameEndsItsConnection(t *testing.T) {
	_, addr := runningWithLittleMemory(t, echo, t.TempDir())
	for _, version := range []int16{3, 9} {
		whole := frame(produceRequest(version, -1, 3<<20), 1)
		c := dial(t, addr)
		c.send(rawFrame(whole[4 : len(whole)-100]))
		c.closed()
	}
}

func TestSpilledFramesAreHandledOneAtATime(t *testing.T) {
	dir, records := t.TempDir(), make([]byte, 1<<20)
	seedtest.Noise(t).Read(records)
	var handled atomic.Int32
	_, addr := runningWithLittleMemory(t, loaded(t, func(ctx context.Context, req *Request) Reply {
		if handled.Add(1) > 1 {
			t.Error("two frames are handled at once")
		}
		defer handled.Add(-1)
		for _, p := range req.Body.(*kmsg.ProduceRequest).Topics[0].Partitions {
			if n := filesIn(t, dir); n == 0 || !bytes.Equal(p.Records, records) {
				t.Errorf("there are %d files, or the records have changed", n)
			}
		}
		return echo(ctx, req)
	}), filepath.Join(dir, "lost"), dir)
	t.Run("clients", func(t *testing.T) {
		for name, version := range map[string]int16{"message sets": 2, "batches": 9} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := produceRequest(version, -1, 0)
				r.Topics[0].Partitions = slices.Repeat([]kmsg.ProduceRequestTopicPartition{{Records: records}}, 6)
				c := dial(t, addr)
				c.send(append(frame(r, 1), frame(r, 2)...))
				c.recvIDs(1, 2)
			})
		}
	})
	if files, _ := os.ReadDir(dir); len(files) > 0 || filesIn(t, dir) > 0 {
		t.Errorf("the files %v and %d open ones are left", files, filesIn(t, dir))
	}
}

func TestFrameThatFitsNowhereEndsOnlyItsConnection(t *testing.T) {
	for name, test := range map[string]struct {
		version int16
		dirs    []string
	}{
		"no disk":              {9, nil},
		"one huge message set": {2, []string{t.TempDir()}},
	} {
		_, addr := runningWithLittleMemory(t, echo, test.dirs...)
		c := dial(t, addr)
		_, _ = c.Conn.Write(frame(produceRequest(test.version, -1, 6<<20), 1)) // may be cut short
		if response, err := io.ReadAll(c.Conn); len(response) > 0 || os.IsTimeout(err) {
			t.Errorf("%s: got %x, %v", name, response, err)
		}
		c = dial(t, addr)
		c.send(frame(produceRequest(test.version, -1, 3<<19), 1))
		c.recvIDs(1)
	}
}

// Clients give up on a write after some seconds. If their uploads took turns, every turn could come too late.
func TestSlowUploadHoldsUpNoOther(t *testing.T) {
	dir := t.TempDir()
	s, addr := runningWithLittleMemory(t, echo, dir)
	request := frame(produceRequest(9, -1, 6<<20), 1)
	slow, fast := dial(t, addr), dial(t, addr)
	slow.send(request[:3<<20])
	waittest.For(t, func() bool { return filesIn(t, dir) == 1 })

	fast.send(request)
	fast.recvIDs(1)
	slow.send(request[3<<20:])
	slow.recvIDs(1)

	slow.send(request[:3<<20])
	slow.Close()
	fast.Close()
	waittest.For(t, func() bool {
		return s.Stats().Connections == 0 && s.buffers.uploads.Used() == 0 && s.budget.Used() == 0 && filesIn(t, dir) == 0
	})
}

// busyDisk is a disk that producers wait for.
type busyDisk struct {
	dirs []string
	disk *diskturn.Disk
}

func (h busyDisk) Usable() []string { return h.dirs }

func (h busyDisk) DiskOf(string) *diskturn.Disk {
	h.disk.Awaited(0, 4096, time.Millisecond)
	return h.disk
}

func TestSpilledFramesTakeTurnsOnTheDisk(t *testing.T) {
	const size = 6 << 20
	for name, uploads := range map[string]int64{"an upload": 0, "beyond the upload limit": uploadBytes} {
		h := busyDisk{[]string{t.TempDir()}, &diskturn.Disk{}}
		area := spillArea(h.dirs)
		area.Follow(h, nil)
		s, addr := running(t, Config{Handler: handlerFunc(echo), Spill: area, QueuedBytes: 1 << 20, MaxDecodedBytes: 8 << 20})
		s.buffers.uploads.Take(uploads)
		c := dial(t, addr)
		c.send(frame(produceRequest(9, -1, size), 1))
		c.recvIDs(1)
		s.buffers.uploads.Release(uploads)
		if got := h.disk.Stats().Bytes[diskturn.Spill]; got < size {
			t.Errorf("%s: %d of %d bytes took turns", name, got, size)
		}
	}
}

func TestFramesTakeTurnsBeyondTheUploadLimit(t *testing.T) {
	s, addr := runningWithLittleMemory(t, echo, t.TempDir())
	s.buffers.uploads.Take(uploadBytes)
	defer s.buffers.uploads.Release(uploadBytes)
	c := dial(t, addr)
	c.send(frame(produceRequest(9, -1, 6<<20), 1))
	c.recvIDs(1)
}
