package link

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
)

func sampleMessage() rpc.Message {
	return rpc.Message{
		Kind: rpc.Propose, Quorum: rpc.Quorum{Cluster: "c", Generation: 2, Founder: "f"},
		From: rpc.Member{Node: 3, Directory: "x"}, To: rpc.Member{Node: 4, Directory: "y"}, Body: []byte("body"),
	}
}

// Nodes of different releases exchange these bytes.
func TestEncodingIsStable(t *testing.T) {
	want := "\x04\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00\x04\x02c\x02f\x02x\x02ybody"
	if got := encodeMessage(sampleMessage()); string(got) != want {
		t.Errorf("got %q", got)
	}
	if got, err := decodeMessage([]byte(want)); err != nil || !reflect.DeepEqual(got, sampleMessage()) {
		t.Errorf("got %+v, %v", got, err)
	}
	for err, bits := range map[error]uint16{
		rpc.ErrDenied: 3, rpc.ErrUnsupported: 5, rpc.ErrNotReady: 9, rpc.ErrOtherQuorum: 17, rpc.ErrOtherMember: 33,
		rpc.ErrNotLeader: 65, rpc.ErrRejected: 129, rpc.ErrNotSent: 1, rpc.ErrRefused: 1,
	} {
		if got := encodeResult(nil, err).Errors; got != bits {
			t.Errorf("%v is sent as %d, want %d", err, got, bits)
		}
	}
}

func TestResultsAreBounded(t *testing.T) {
	if _, err := decodeResult(encodeResult(make([]byte, rpc.MaxBody+1), nil)); !errors.Is(err, rpc.ErrRejected) {
		t.Errorf("a large body gives %v", err)
	}
	_, err := decodeResult(encodeResult(nil, fmt.Errorf("%s%w", strings.Repeat("é", rpc.MaxBody), rpc.ErrNotLeader)))
	if !errors.Is(err, rpc.ErrNotLeader) || len(err.Error()) > 2*maxErrorText {
		t.Errorf("a long error has become %.40q with %d bytes", err, len(err.Error()))
	}
}

func FuzzDecode(f *testing.F) {
	f.Add((&peers.QuorumRequest{Message: encodeMessage(sampleMessage())}).AppendTo(nil))
	f.Add(encodeResult([]byte("body"), nil).AppendTo(nil))
	f.Add(encodeResult(nil, rpc.ErrNotLeader).AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if resp := new(peers.QuorumResponse); resp.ReadFrom(data) == nil {
			body, err := decodeResult(resp)
			if (err == nil) != (resp.Errors == 0) || errors.Is(err, rpc.ErrNotSent) || !bytes.Contains(data, body) {
				t.Errorf("%+v gives %q, %v", resp, body, err)
			}
		}
		req := new(peers.QuorumRequest)
		if req.ReadFrom(data) != nil {
			return
		}
		if m, err := decodeMessage(req.Message); err == nil {
			if again, err := decodeMessage(encodeMessage(m)); err != nil || !reflect.DeepEqual(again, m) {
				t.Errorf("%+v has become %+v, %v", m, again, err)
			}
		}
	})
}
