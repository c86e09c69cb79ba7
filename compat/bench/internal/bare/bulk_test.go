package bare

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"

	"gregor/compat/bench/raw"
	"gregor/log/batch"
)

func startBulk(t *testing.T) (s *Bulk, c *raw.Conn, dir string) {
	t.Helper()
	dir = t.TempDir()
	s, err := StartBulk(dir, 3, nil, true)
	if err == nil {
		c, err = raw.Dial(s.Addr)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s, c, dir
}

func produce(c *raw.Conn, partitions []int32, records []byte) error {
	if err := c.Write(raw.ProduceRequest("t", partitions, records)); err != nil {
		return err
	}
	frame, err := c.ReadFrame()
	if err != nil {
		return err
	}
	return raw.CheckProduce(frame, len(partitions))
}

// Batches of so many records of 1 KiB are smaller and larger than a piece.
const fewRecords, manyRecords = 3, 700

func TestBulkServesWhatItHasAcknowledged(t *testing.T) {
	for _, count := range []int{fewRecords, manyRecords} {
		s, c, dir := startBulk(t)
		records := raw.AppendBatch(nil, raw.Batch{Records: count, ValueSize: 1024})
		if err := errors.Join(produce(c, []int32{0, 2}, records), produce(c, []int32{2}, records)); err != nil {
			t.Fatal(err)
		}
		for _, f := range s.store.files {
			s.store.mu.Lock()
			if f.durable != f.size {
				t.Errorf("partition %d has acknowledged %d bytes and synced %d", f.partition, f.size, f.durable)
			}
			s.store.mu.Unlock()
		}
		var consumed atomic.Int64
		want := int64(3 * count)
		if err := raw.Follow(c, "t", 3, 10<<20, func() bool { return consumed.Load() >= want }, &consumed); err != nil {
			t.Fatal(err)
		}
		if consumed.Load() != want {
			t.Errorf("the consumer got %d records, want %d", consumed.Load(), want)
		}
		if err := errors.Join(c.Close(), s.Close()); err != nil {
			t.Error(err)
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("the server has left %v", left)
		}
	}
}

func TestBulkChecksBatches(t *testing.T) {
	for _, count := range []int{fewRecords, manyRecords} {
		s, c, _ := startBulk(t)
		records := raw.AppendBatch(nil, raw.Batch{Records: count, ValueSize: 1024})
		records[len(records)/2]++
		if produce(c, []int32{1}, records) == nil {
			t.Errorf("a damaged batch of %d records was acknowledged", count)
		}
		if err := errors.Join(c.Close(), s.Close()); !errors.Is(err, batch.ErrCorrupt) {
			t.Errorf("the server ended with %v", err)
		}
	}
}
