package protocol

import (
	"reflect"
	"testing"
)

func packedAnswer(t testing.TB) (Found, []byte) {
	found := Found{Next: "5.\x00", Packed: true, Records: []Record{
		{Partition: 3, Offset: 1 << 40, Timestamp: -1, Value: Field{Data: []byte{}}},
		{
			Key: Field{Data: []byte{0, 1}, Size: 2}, Value: Field{Data: []byte("cut"), Size: 99}, Transaction: "pending",
			Headers: []Header{{Key: Field{Data: []byte("h"), Size: 1}}}, HeaderCount: 4,
		},
		{},
	}}
	body, err := EncodeAnswer(found)
	if err != nil {
		t.Fatal(err)
	}
	return found, body
}

func TestPackedRecordsArriveAsThoseInJSON(t *testing.T) {
	want, packed := packedAnswer(t)
	want.Packed = false
	plain, _ := EncodeAnswer(want)
	for _, body := range [][]byte{packed, plain} {
		var got Found
		if err := DecodeAnswer(body, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q gives %+v, %v", body, got, err)
		}
	}
	if err := DecodeAnswer(packed[:len(packed)-1], new(Found)); err == nil {
		t.Error("a short answer is accepted")
	}
}

func FuzzDecodeAnswer(f *testing.F) {
	_, body := packedAnswer(f)
	f.Add(body)
	f.Fuzz(func(t *testing.T, body []byte) {
		var found Found
		if DecodeAnswer(body, &found) == nil && len(found.Records) > len(body) {
			t.Errorf("%d bytes give %d records", len(body), len(found.Records))
		}
	})
}
