package sharestate

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
)

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	if text == "" {
		return nil
	}
	b, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The key of the records that Kafka 4.4.0 wrote, after their type.
const (
	kafkaKey     = "s1:x2av587XSj6bkWa6rwZkuQ:0"
	kafkaKeyTail = "0002 7331 c766afe7ced74a3e9b9166baaf0664b9 00000000"
)

type kafkaStep struct {
	wall       int64
	request    Request
	kind, want string
}

// kafkaSteps are requests and the records that Kafka 4.4.0 wrote for them, with a snapshot after two updates.
func kafkaSteps() []kafkaStep {
	return []kafkaStep{
		{0x1a2b0211245, initialize(3, Unset), "0000",
			"0000 00000000 00000003 00000000 ffffffffffffffff 000001a2b0211245 000001a2b0211245 01 00"},
		{0, read(5), "0001", "0000 00000000 00000005 ffffffffffffffff 01 00"},
		{0, write(3, 5, 2, 1, Batch{3, 3, Archived, 1}), "0001",
			"0000 00000000 00000005 0000000000000002 02 0000000000000003 0000000000000003 04 0001 00 01 00 04 00000001"},
		{0x1a2b02112ba, write(3, 5, 2, 3, Batch{5, 6, Acknowledged, 2}, Batch{0, 9, Available, 1}), "0000",
			`0000 00000001 00000003 00000005 0000000000000002 000001a2b02112ba 000001a2b02112ba 06
			0000000000000002 0000000000000002 00 0001 00  0000000000000003 0000000000000003 04 0001 00
			0000000000000004 0000000000000004 00 0001 00  0000000000000005 0000000000000006 02 0002 00
			0000000000000007 0000000000000009 00 0001 00  01 00 04 00000003`},
		{0, write(3, 5, 1, 9, Batch{6, 7, Available, 2}), "0001",
			"0000 00000001 00000005 0000000000000002 02 0000000000000006 0000000000000007 00 0002 00 01 00 04 00000003"},
		{0, Request{Op: OpDelete}, "0000", ""},
	}
}

func (s kafkaStep) record(t testing.TB) Record {
	return Record{Key: unhex(t, s.kind+kafkaKeyTail), Value: unhex(t, s.want)}
}

func TestRecordsAreKafkas(t *testing.T) {
	key, err := ParseKey(kafkaKey)
	if err != nil {
		t.Fatal(err)
	}
	config := &Config{UpdatesPerSnapshot: 2}
	live, replayed := New(key, config), New(key, config)
	for i, step := range kafkaSteps() {
		got, want := live.Handle(Instant{Wall: step.wall}, nil, step.request).Write, step.record(t)
		if !reflect.DeepEqual(got.Record, want) {
			t.Fatalf("step %d writes\n%x, want\n%x", i, got.Record, want)
		}
		live.Stored(Instant{}, got.Seq, nil)
		e, err := Decode(want)
		if err != nil || e.Key != key {
			t.Fatalf("step %d decodes to %+v, %v", i, e, err)
		}
		if replayed.Replay(e); !reflect.DeepEqual(replayed.committed, live.committed) {
			t.Fatalf("step %d replays to %+v, want %+v", i, replayed.committed, live.committed)
		}
	}
}

func TestDecodeRejects(t *testing.T) {
	whole := kafkaSteps()[3].record(t)
	records := []Record{
		{Key: unhex(t, "0002"+kafkaKeyTail), Value: whole.Value},
		{Key: whole.Key, Value: append([]byte{0, 1}, whole.Value[2:]...)},
		{Key: unhex(t, "0001"+kafkaKeyTail), Value: unhex(t, "0000 00000000 00000005 0000000000000002 ffffffff07")},
	}
	for n := range whole.Key {
		records = append(records, Record{Key: whole.Key[:n], Value: whole.Value})
	}
	for n := range whole.Value {
		records = append(records, Record{Key: whole.Key, Value: whole.Value[:n]})
	}
	for _, r := range records {
		if e, err := Decode(r); !errors.Is(err, ErrFormat) {
			t.Errorf("%x decodes to %+v, %v", r, e, err)
		}
	}
}

func TestDecodeSkipsUnknownTags(t *testing.T) {
	e, err := Decode(Record{Key: unhex(t, "0001"+kafkaKeyTail), Value: unhex(t, `0000 00000000 00000005 0000000000000002
		02 0000000000000003 0000000000000003 04 0001 01 07 01 ff  02 00 04 00000001 09 02 abcd`)})
	if err != nil || e.value.DeliveryCompleteCount != 1 || len(e.value.Batches) != 1 {
		t.Errorf("%+v, %v", e, err)
	}
}

// FuzzDecode checks that whatever is accepted is a valid state, and survives being written again.
func FuzzDecode(f *testing.F) {
	for _, step := range kafkaSteps() {
		r := step.record(f)
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		e, err := Decode(Record{Key: key, Value: value})
		if err != nil {
			return
		}
		checkNormalized(t, e.value.State)
		r := e.encode()
		if again, err := Decode(r); err != nil || !reflect.DeepEqual(again, e) || !bytes.HasPrefix(key, r.Key) {
			t.Fatalf("%+v becomes %+v, %v", e, again, err)
		}
		if parsed, err := ParseKey(e.Key.String()); err != nil || parsed != e.Key {
			t.Fatalf("key %+v becomes %+v, %v", e.Key, parsed, err)
		}
	})
}

func TestParseKey(t *testing.T) {
	want := Key{Group: "a:b:", TopicID: [16]byte{0xfb, 0xff}, Partition: 12}
	if got, err := ParseKey("a:b::-_8AAAAAAAAAAAAAAAAAAA:12"); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
	const id = "x2av587XSj6bkWa6rwZkuQ"
	invalid := []string{"", "g", "::", id + ":0", ":" + id + ":0", "g:AAAA:0", "g:" + id + ":", "g:" + id + ":x"}
	for _, text := range invalid {
		if key, err := ParseKey(text); err == nil {
			t.Errorf("%q is taken for %+v", text, key)
		}
	}
}
