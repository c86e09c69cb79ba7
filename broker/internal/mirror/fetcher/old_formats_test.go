package fetcher

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/log"
	"gregor/log/batch"
)

func (w *world) records(entry []byte, from int64) (list []string) {
	var reader batch.Reader
	w.must(reader.Reset(entry, 0))
	for r := new(batch.Record); reader.Next(r); {
		if h := reader.Header(); r.Offset >= from {
			list = append(list, fmt.Sprint(r.Offset, r.Timestamp, r.Key, r.Value, h.Codec()))
		}
	}
	w.must(reader.Err())
	return list
}

func TestOldFormatsGetEpochsOnlyWithFollowers(t *testing.T) {
	for _, replicas := range [][]int32{{1}, {1, 2}} {
		inWorld(t, 1, func(w *world) {
			source := w.logs[0]
			w.led.Replicas, w.keys["min.insync.replicas"] = replicas, "1"
			w.start()
			w.locked(func() { w.down = true; w.hangUp(); source.end, source.start = 1<<35, 1<<35+1 })
			for i, codec := range slices.Repeat([]batch.Codec{batch.Gzip, batch.Snappy, batch.LZ4, batch.None}, 2) {
				magic, from := int8(i/4), max(source.end, source.start)
				w.locked(func() {
					if codec == batch.None {
						source.write("a")
					} else {
						source.write("a", "b", "c")
					}
					var err error
					source.batches[i], err = new(batch.Downgrader).Set(nil, source.batches[i], batch.SetOptions{Magic: magic, Codec: codec})
					w.must(err)
					w.down, w.epoch = false, w.epoch+1
				})
				elapse(5 * time.Second)
				slice, err := w.partition(0).Log.Fetch(log.FetchRequest{
					Offset: from, Limit: log.ToLogEnd, MinOne: true,
				})
				w.must(err)
				stored, err := slice.Detach()
				if w.must(err); len(replicas) > 1 {
					magic = 2
				}
				got, want := w.records(stored, from), w.records(source.batches[i], from)
				if int8(stored[batch.MagicPos]) != magic || !slices.Equal(got, want) {
					w.t.Fatalf("replicas %v: got %q in format %d, want %q", replicas, got, stored[batch.MagicPos], want)
				}
			}
		})
	}
}
