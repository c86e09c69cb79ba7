package segments

import (
	"bytes"
	"encoding/hex"
	"os"
	"reflect"
	"strings"
	"testing"

	"gregor/log"
)

var orders = Partition{"orders", [16]byte{0xf1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 0x8d, 14, 15, 16}, 3}

// examples are the records in testdata/records.hex. Apache Kafka 4.4 encoded the first three. The others have gregor's
// tagged fields, and every release must read them.
func examples() []Record {
	s := Segment{ID: [16]byte{1}, Start: 100, End: 199, MaxTimestamp: 1700000000123, Size: 4096, CopiedAt: 1700000001}
	s.TxnIndexEmpty = true
	s.SetEpochs([]log.EpochStart{{Epoch: 5, Start: 150}, {Epoch: 2, Start: 100}})
	custom, sealed := s, s
	custom.setRare(nil, []byte{1, 2})
	sealed.LastBatchCRC = 0xcafe
	all := []Record{
		orders.Started(s), orders.Update(custom, CopyFinished), orders.Deleting(DeletionStarted),
		orders.Started(sealed), orders.Claim(Leader{5, 120, false}), orders.Claim(Leader{5, 120, true}),
	}
	for i := range all {
		all[i].Broker, all[i].Time = 7, 1700000001000
	}
	return all
}

func TestStoredRecords(t *testing.T) {
	file, err := os.ReadFile("testdata/records.hex")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range examples() {
		stored, _ := hex.DecodeString(strings.Fields(string(file))[i])
		if got := want.Encode(); !bytes.Equal(got, stored) {
			t.Errorf("record %d is encoded as %x", i, got)
		}
		if got, err := Decode(stored); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("record %d is read as %+v, %v", i, got, err)
		}
		for n := range stored {
			if _, err := Decode(stored[:n]); err == nil {
				t.Errorf("the first %d bytes of record %d are accepted", n, i)
			}
		}
	}
}

func TestMetadataPartitionIsKafkas(t *testing.T) {
	for i, want := range []int32{46, 49, 42, 40, 43, 33, 37, 21} {
		if got := (Partition{TopicID: orders.TopicID, Index: int32(i)}).MetadataPartition(50); got != want {
			t.Errorf("partition %d is in %d, want %d", i, got, want)
		}
	}
}

func TestNameCannotLeaveItsFolder(t *testing.T) {
	if _, err := Decode(Partition{Topic: "../other"}.Started(Segment{}).Encode()); err == nil {
		t.Error("the record is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	for _, r := range examples() {
		f.Add(r.Encode())
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		r, err := Decode(value)
		if err != nil {
			return
		}
		if again, err := Decode(r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v is read back as %+v, %v", r, again, err)
		}
		table := NewTable(r.Partition)
		table.Apply(r, 1)
		table.Apply(r.Partition.Update(r.Segment, CopyFinished), 2)
		for s := range (View{table.Set(), history(180, 2, 0, 5, 150)}).From(100) {
			if s.End < 100 || s.End >= 180 {
				t.Fatalf("the view has %+v", s)
			}
		}
	})
}
