package schema

import (
	"errors"
	"fmt"
	"strings"
)

const maxMessage = 1000

var errPanic = errors.New("the schema cannot be processed")

// contain turns a panic into an error, and shortens errors, which may quote their input. The Protobuf libraries panic
// on descriptors that they do not expect, such as a user's own google.protobuf.Timestamp with other fields.
func contain(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%w: %v", errPanic, cause)
	}
	if *err != nil {
		*err = shortError{*err}
	}
}

type shortError struct{ cause error }

func (e shortError) Error() string { return shorten(e.cause.Error()) }
func (e shortError) Unwrap() error { return e.cause }

// shorten drops the middle of a long message, because the place comes first and the reason last.
func shorten(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	return strings.ToValidUTF8(message[:maxMessage/2]+" ... "+message[len(message)-maxMessage/2:], "")
}
