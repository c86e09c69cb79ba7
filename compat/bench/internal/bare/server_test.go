package bare

import (
	"errors"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/raw"
)

func TestConsumerGetsWhatWasAcknowledged(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	s, err := Start(dir, true)
	if errors.Is(err, unix.EINVAL) {
		t.Skip("the temporary directory has no direct I/O")
	}
	must(err)
	c, err := raw.Dial(s.Addr)
	must(err)
	defer c.Close()

	request := raw.ProduceRequest("t", []int32{0}, raw.AppendBatch(nil, raw.Batch{Records: 20, ValueSize: 1024}))
	must(c.Write(slices.Repeat(request, 4))) // more than one read takes
	for range 4 {
		frame, err := c.ReadFrame()
		must(err)
		must(raw.CheckProduce(frame, 1))
	}
	fetch, err := raw.NewFetchRequest("t", 0, 1<<20, 1, 100)
	must(err)
	for offset, want := range map[int64][]int64{0: {0, 20, 40, 60}, 60: {60}, 80: nil} {
		must(fetch.Send(c, offset))
		frame, err := c.ReadFrame()
		must(err)
		head, err := raw.ParseFetchHead(frame)
		must(err)
		var got []int64
		must(raw.EachBatch(frame[head.Size:][:head.Records], func(base int64, _ int) { got = append(got, base) }))
		if !slices.Equal(got, want) {
			t.Errorf("a fetch from %d has the batches %v, want %v", offset, got, want)
		}
	}
	must(s.Close())
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the server has left %v", left)
	}
}
