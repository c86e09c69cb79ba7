package groupview

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"reflect"
	"testing"

	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
)

func exampleMoves() []admin.OffsetMove {
	return []admin.OffsetMove{
		{Topic: "a", Partition: 0, New: 5},
		{Topic: "a", Partition: 7, Old: new(int64(0)), New: math.MaxInt64},
		{Topic: "b", Partition: 1, Old: new(int64(9))},
	}
}

func TestOnlyAWholePlanIsAccepted(t *testing.T) {
	token := encodePlan("g", true, exampleMoves())
	if share, moves, ok := decodePlan("g", token); !ok || !share || !reflect.DeepEqual(moves, exampleMoves()) {
		t.Errorf("got %v, %+v, %v", share, moves, ok)
	}
	for n := range len(token) {
		if _, moves, ok := decodePlan("g", token[:n]); ok {
			t.Errorf("the first %d characters give %+v", n, moves)
		}
	}
	many := make([]admin.OffsetMove, adminrelay.MaxPartitions+1)
	for i := range many {
		many[i] = admin.OffsetMove{Topic: "a", Partition: int32(i)}
	}
	for n, want := range map[int]bool{0: false, adminrelay.MaxPartitions: true, adminrelay.MaxPartitions + 1: false} {
		if _, _, ok := decodePlan("g", encodePlan("g", false, many[:n])); ok != want {
			t.Errorf("a plan of %d moves is accepted: %v", n, ok)
		}
	}
}

// FuzzDecodePlan computes the checksum, as anyone can.
func FuzzDecodePlan(f *testing.F) {
	seed, _ := base64.RawURLEncoding.DecodeString(encodePlan("g", false, exampleMoves()))
	f.Add(seed[4:])
	f.Fuzz(func(t *testing.T, body []byte) {
		raw := append(binary.BigEndian.AppendUint32(nil, planChecksum("g", body)), body...)
		share, moves, ok := decodePlan("g", base64.RawURLEncoding.EncodeToString(raw))
		if !ok {
			return
		}
		for _, m := range moves {
			if m.Topic == "" || m.Partition < 0 || m.New < 0 {
				t.Fatalf("accepted %+v", m)
			}
		}
		if _, again, _ := decodePlan("g", encodePlan("g", share, moves)); !reflect.DeepEqual(again, moves) {
			t.Fatalf("%+v became %+v", moves, again)
		}
	})
}
