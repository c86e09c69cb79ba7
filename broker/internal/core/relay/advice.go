package relay

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/problem/advice"
)

// Refuse is like kafkaerr.New. The commands in its text reach whoever has asked, who adds the flags to connect.
func Refuse(code *kerr.Error, text advice.Text) error {
	return advisingError{kafkaerr.New(code, "%s", text), text}
}

type advisingError struct {
	error
	text advice.Text
}

func (e advisingError) Text() advice.Text { return e.text }
func (e advisingError) Unwrap() error     { return e.error }

// encodeAdvice returns the body of the response for an error.
func encodeAdvice(err error) []byte {
	var commands advice.Texts
	if commands.Add(advice.Of(err)); commands == nil {
		return nil
	}
	body, _ := json.Marshal(commands) // strings cannot fail
	return body
}

// decodeAdvice returns the message of a response with an error, with its commands.
func decodeAdvice(message string, body []byte) advice.Text {
	var commands advice.Texts
	_ = json.Unmarshal(body, &commands) // most errors have no body
	return commands.For(message)
}
