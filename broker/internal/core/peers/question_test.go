package peers

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"testing"
	"time"

	"gregor/internal/protocol"
)

func TestQuestionIsNotSentToABrokerThatHasRestarted(t *testing.T) {
	near, far := net.Pipe()
	far.Close()
	c := &Conn{
		conn: near, r: bufio.NewReader(near), turn: make(chan struct{}, 1), timeout: time.Minute,
		used: time.Now().Add(-time.Second),
	}
	c.turn <- struct{}{}
	if _, err := c.Do(t.Context(), &protocol.QuestionRequest{}); !errors.Is(err, errNotSent) {
		t.Errorf("got %v, after which a pool does not connect again", err)
	}
}

func FuzzQuestion(f *testing.F) {
	f.Add((&protocol.QuestionRequest{Name: "n", Body: []byte("{}"), PrincipalType: "User", ClientID: "c"}).AppendTo(nil))
	f.Add((&protocol.QuestionResponse{ThrottleMillis: 1, ErrorCode: 2, ErrorMessage: "m", Body: []byte("1")}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		wantRoundTrip(t, data, new(protocol.QuestionRequest), new(protocol.QuestionRequest))
		wantRoundTrip(t, data, new(protocol.QuestionResponse), new(protocol.QuestionResponse))
	})
}

type message interface {
	AppendTo([]byte) []byte
	ReadFrom([]byte) error
}

func wantRoundTrip(t *testing.T, data []byte, first, second message) {
	if first.ReadFrom(data) != nil {
		return
	}
	encoded := first.AppendTo(nil)
	if err := second.ReadFrom(encoded); err != nil || !bytes.Equal(second.AppendTo(nil), encoded) {
		t.Errorf("%+v became %+v: %v", first, second, err)
	}
}
