package fetch

import (
	"bytes"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/log"
	"gregor/log/vfs"
	"gregor/wire"
)

// flatten is the body of f at a version with its sections replaced by what they stand for.
func flatten(t *testing.T, f *response, version int16) []byte {
	t.Helper()
	var p wire.Payload
	f.Encode(&p, version)
	flat, err := p.Flatten()
	if err != nil {
		t.Fatal(err)
	}
	return flat
}

// TestFetchBody compares every version with what kmsg reads and writes.
func TestFetchBody(t *testing.T) {
	file := memFile("zero0123456789tail")
	part := func(topic string, num int32) *partitionFetch {
		return &partitionFetch{
			Partition:     sessioncache.Partition{Topic: topic, TopicID: [16]byte{1, byte(len(topic))}, Partition: num},
			highWatermark: 100, lastStable: 90, logStart: 7,
		}
	}
	data, failed, diverged := part("first", 0), part("first", 3), part("second", 1)
	data.slice = log.Slice{File: file, Pos: 4, Size: 10}
	failed.errorCode, failed.highWatermark, failed.lastStable, failed.logStart = 56, -1, -1, -1
	diverged.diverging, diverged.endEpoch, diverged.endOffset = true, 5, 77
	data.aborted = []log.AbortedTxn{{ProducerID: 5, FirstOffset: 6, LastOffset: 9}, {ProducerID: 1 << 40, FirstOffset: 1 << 33, LastOffset: 1 << 34}}
	body := &response{errorCode: 0, sessionID: 9, committed: true, parts: []*partitionFetch{data, failed, diverged}}

	for version := int16(0); version <= 18; version++ {
		raw := flatten(t, body, version)
		got := kmsg.NewPtrFetchResponse()
		got.SetVersion(version)
		if err := got.ReadFrom(raw); err != nil {
			t.Fatalf("v%d: kmsg cannot read it: %v", version, err)
		}
		if again := got.AppendTo(nil); !bytes.Equal(again, raw) {
			t.Errorf("v%d: kmsg writes it differently:\n% x\n% x", version, raw, again)
		}
		checkResponse(t, version, got)
	}
}

func checkResponse(t *testing.T, version int16, got *kmsg.FetchResponse) {
	t.Helper()
	if len(got.Topics) != 2 || len(got.Topics[0].Partitions) != 2 || len(got.Topics[1].Partitions) != 1 {
		t.Fatalf("v%d: topics are %+v", version, got.Topics)
	}
	first, second := got.Topics[0].Partitions[0], got.Topics[0].Partitions[1]
	if string(first.RecordBatches) != "0123456789" || first.HighWatermark != 100 || version >= 4 && first.LastStableOffset != 90 {
		t.Errorf("v%d: first partition is %+v", version, first)
	}
	if aborted := first.AbortedTransactions; version >= 4 && (len(aborted) != 2 || aborted[0].ProducerID != 5 || aborted[1].FirstOffset != 1<<33) {
		t.Errorf("v%d: aborted transactions are %+v", version, aborted)
	}
	if second.AbortedTransactions != nil {
		t.Errorf("v%d: aborted transactions are not null with a storage error", version)
	}
	if want := int16(56); version > 5 && second.ErrorCode != want || version <= 5 && second.ErrorCode != 6 {
		t.Errorf("v%d: error is %d", version, second.ErrorCode)
	}
	if second.RecordBatches == nil || len(second.RecordBatches) != 0 {
		t.Errorf("v%d: records of a failed partition are %v, want empty and not null", version, second.RecordBatches)
	}
	if version >= 7 && got.SessionID != 9 {
		t.Errorf("v%d: session is %d", version, got.SessionID)
	}
	if d := got.Topics[1].Partitions[0].DivergingEpoch; version >= 12 && (d.Epoch != 5 || d.EndOffset != 77) {
		t.Errorf("v%d: diverging epoch is %+v", version, d)
	}
	if id := got.Topics[1].TopicID; version >= 13 && id != [16]byte{1, 6} {
		t.Errorf("v%d: topic id is %v", version, id)
	}
}

// memFile is a file of constant content.
func memFile(content string) vfs.File { return constFile(content) }

type constFile string

func (f constFile) ReadAt(b []byte, off int64) (int, error) {
	if off >= int64(len(f)) {
		return 0, io.EOF
	}
	n := copy(b, f[off:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}
func (constFile) WriteAt([]byte, int64) (int, error) { return 0, io.ErrShortWrite }
func (constFile) Close() error                       { return nil }
func (constFile) Truncate(int64) error               { return nil }
func (f constFile) Size() (int64, error)             { return int64(len(f)), nil }
func (constFile) Sync() error                        { return nil }
func (constFile) Preallocate(int64) error            { return nil }
