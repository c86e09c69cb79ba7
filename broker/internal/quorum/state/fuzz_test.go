package state

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"
)

func FuzzEntry(f *testing.F) {
	for _, entry := range randomLog(f, 1, 80)[60:] {
		f.Add(entry)
	}
	start := encode(f, sample(f))
	f.Fuzz(func(t *testing.T, entry []byte) {
		m := restore(t, start)
		apply(m, entry)
		if valid := Check(entry) == nil; valid != (m.Err() == nil) {
			t.Fatalf("Check returned %v, Apply %v", Check(entry), m.Err())
		} else if valid {
			checkRoundTrip(t, m)
		}
	})
}

// The input has no checksum, so that the fuzzer gets past that.
func FuzzSnapshot(f *testing.F) {
	for _, m := range []*Machine{New(), sample(f)} {
		b := encode(f, m)
		f.Add(b[:len(b)-4])
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		sum := crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli))
		m := New()
		if m.Restore(bytes.NewReader(binary.BigEndian.AppendUint32(bytes.Clone(content), sum))) != nil {
			return
		}
		checkRoundTrip(t, m)
		for _, s := range m.Sessions() {
			apply(m, EndSession(s.ID))
		}
		checkRoundTrip(t, m)
	})
}

func checkRoundTrip(t *testing.T, m *Machine) {
	if b := encode(t, m); !bytes.Equal(encode(t, restore(t, b)), b) {
		t.Fatal("the snapshot changes when it is restored")
	}
}
