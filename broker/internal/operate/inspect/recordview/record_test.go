package recordview

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/protocol"
	"gregor/log/batch"
)

func TestLongHeadersLeaveRoomForTheOthers(t *testing.T) {
	const cut = 1000
	for _, tt := range []struct {
		sizes []int  // of the values; the keys are a, b, c and so on
		want  string // the keys, each with the bytes that are kept of its value
		isCut bool
	}{
		{[]int{900, 8, 4}, "[a900 b8 c4]", false},
		{[]int{990, 8}, "[a990 b8]", false},
		{[]int{9000, 8, 4}, "[b8 c4 a985]", true},
		{[]int{9, 9000, 2000, 9}, "[a9 d9 b489 c489]", true},
		{slices.Repeat([]int{199}, 20), "[a199 b199 c199 d199 e199]", true},
		{slices.Repeat([]int{9000}, 20), "[a255 b255 c255 d231]", true},
	} {
		var headers []batch.RecordHeader
		for i, size := range tt.sizes {
			headers = append(headers, batch.RecordHeader{Key: string(rune('a' + i)), Value: make([]byte, size)})
		}
		r := protocol.Record{Headers: copyHeaders(slices.Values(headers), cut), HeaderCount: len(headers)}
		var got []string
		for _, h := range r.Headers {
			got = append(got, fmt.Sprintf("%s%d", h.Key.Data, len(h.Value.Data)))
		}
		if fmt.Sprint(got) != tt.want || r.HeadersCut() != tt.isCut {
			t.Errorf("%v: got %v with HeadersCut %t, want %s", tt.sizes, got, r.HeadersCut(), tt.want)
		}
	}
}
