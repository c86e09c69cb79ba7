package state

import (
	"bytes"
	"encoding/hex"
	"testing"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

// These bytes are on people's disks. If this test fails, fix the code; a new format needs a new number.
func TestFormat1(t *testing.T) {
	m := New()
	for i, step := range []struct {
		entry  []byte
		stored string
	}{
		{BeginSession(rpc.Member{Node: 1, Directory: "one"}, 300), "010101036f6e65ac02"},
		{BeginSession(rpc.Member{Node: 2, Directory: "two"}, 1), "0101020374776f01"},
		{multi(t, 1, 7, 7,
			meta.CreateOp("/a", []byte("1"), meta.Persistent), meta.CreateOp("/e", nil, meta.Ephemeral),
			meta.SequentialOp("/a/n", nil), meta.SetOp("/a", []byte("2"), 0), meta.CheckOp("/a", 1),
			meta.CreateOp("/b", nil, meta.Persistent), meta.DeleteOp("/b", meta.AnyVersion)),
			"01030107070701022f6100013102022f65000003042f612f6e000004022f6100013206022f610100" +
				"01022f62000005022f62ffffffff0f00"},
		{multi(t, 1, 8, 7, meta.DeleteOp("/a", 1)), "01030108070105022f610100"},
		{EndSession(2), "010202"},
	} {
		if got := hex.EncodeToString(step.entry); got != step.stored {
			t.Errorf("entry %d is %s", i, got)
		}
		apply(m, step.entry)
	}
	stored, _ := hex.DecodeString("16677265676f722d71756f72756d2d736e617073686f740105010101036f6e65ac02070207000008" +
		"041c64656c657465202f613a206e6f646520686173206368696c6472656e00000000000002016101" +
		"3201030001010b6e30303030303030303030000003000000016500000302000009cc0bc9")
	if got := encode(t, m); !bytes.Equal(got, stored) {
		t.Errorf("the snapshot is %x", got)
	}
	const want = "/ 0 \"\"\n/a 1 \"2\"\n/a/n0000000000 0 \"\"\n/e 0 \"\"\n"
	if got := dump(t, restore(t, stored).ReadOnly(), "/"); got != want {
		t.Errorf("the stored tree is\n%s", got)
	}
}
