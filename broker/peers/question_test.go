package peers

import (
	"bytes"
	"testing"
)

func FuzzQuestion(f *testing.F) {
	f.Add((&QuestionRequest{Name: "n", Body: []byte("{}"), PrincipalType: "User", ClientID: "c"}).AppendTo(nil))
	f.Add((&QuestionResponse{ThrottleMillis: 1, ErrorCode: 2, ErrorMessage: "m", Body: []byte("1")}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		wantRoundTrip(t, data, new(QuestionRequest), new(QuestionRequest))
		wantRoundTrip(t, data, new(QuestionResponse), new(QuestionResponse))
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
