package txn

import (
	"encoding/binary"
	"errors"
	"testing"
)

func TestValueVersion(t *testing.T) {
	for _, test := range []struct {
		name           string
		preferVersion0 bool
		client         int16
		nextID         int64
		want           uint16
	}{
		{"by default", false, 0, -1, 1},
		{"for old Kafkas", true, 0, -1, 0},
		{"with KIP-890", true, 2, -1, 1},
		{"with a second producer id", true, 0, 9, 1},
	} {
		m := meta{producer: Producer{5, 3}, state: Ongoing, client: test.client, nextID: test.nextID}
		value := New("t", &Config{PreferVersion0: test.preferVersion0}).record(&m).Value
		read, err := parseValue(value)
		if got := binary.BigEndian.Uint16(value); got != test.want || err != nil {
			t.Errorf("%s: version %d, %v; want %d", test.name, got, err, test.want)
		}
		if read.producer != m.producer || read.client != m.client || read.nextID != m.nextID {
			t.Errorf("%s: %+v is read as %+v", test.name, m, read)
		}
	}
}

func TestValueWithoutAWholeVersionIsRejected(t *testing.T) {
	for size := range 2 {
		if _, err := parseValue(make([]byte, size)); !errors.Is(err, ErrFormat) {
			t.Errorf("%d bytes: got %v, want %v", size, err, ErrFormat)
		}
	}
}
