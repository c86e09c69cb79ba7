package schemaid

import (
	"bytes"
	"slices"
	"testing"
)

func TestWireFormat(t *testing.T) {
	guid, err := ParseGUID("30313233-3435-3637-3839-6162636465FF")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		id      ID
		indexes []int
		want    string
	}{
		{ID{Number: 258}, nil, "\x00\x00\x00\x01\x02"},
		{ID{Number: 1}, []int{0}, "\x00\x00\x00\x00\x01\x00"},
		{ID{Number: 1}, []int{1, 0, 64}, "\x00\x00\x00\x00\x01\x06\x02\x00\x80\x01"},
		{ID{GUID: guid, IsGUID: true}, []int{2}, "\x010123456789abcde\xff\x02\x04"},
	} {
		written := Append(nil, c.id, c.indexes)
		if string(written) != c.want {
			t.Errorf("%v %v is %q, want %q", c.id, c.indexes, written, c.want)
		}
		const data = "\x00looks like a prefix"
		for _, record := range [][2][]byte{{nil, []byte(c.want + data)}, {written, []byte(data)}} {
			frame, ok := Read(record[0], record[1])
			indexes, payload, err := frame.Payload(c.indexes != nil)
			if !ok || err != nil || frame.ID != c.id || !slices.Equal(indexes, c.indexes) || string(payload) != data {
				t.Errorf("%q reads as %v %v %q, %v", record, frame.ID, indexes, payload, err)
			}
			if n := testing.AllocsPerRun(10, func() { Read(record[0], record[1]) }); n != 0 {
				t.Errorf("reading %q allocates %v times", record, n)
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	const id = "\x00\x00\x00\x00\x01"
	for _, data := range []string{"", id[:4], "\x01short", "\x02aaaaaaaaaaaaaaaaaaaaa", id, id + "\x01", id + "\x04\x02", id + "\x02\x01"} {
		frame, ok := Read(nil, []byte(data))
		if _, _, err := frame.Payload(true); ok && err == nil {
			t.Errorf("%q was read as a Protobuf record", data)
		}
	}
	for _, text := range []string{"", "7", "303132333435363738396162636465ff", "3031323-33435-3637-3839-6162636465ff"} {
		if _, err := ParseGUID(text); err == nil {
			t.Errorf("%q was read as a GUID", text)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x01\x04\x02\x00payload"))
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, ok := Read(nil, data)
		indexes, payload, err := frame.Payload(true)
		if !ok || err != nil {
			return
		}
		again, _ := Read(Append(nil, frame.ID, indexes), payload)
		same, _, err := again.Payload(true)
		if err != nil || again.ID != frame.ID || !slices.Equal(same, indexes) || !bytes.HasSuffix(data, payload) {
			t.Errorf("%v %v became %v %v, %v", frame.ID, indexes, again.ID, same, err)
		}
	})
}
