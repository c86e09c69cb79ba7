package advice

import (
	"fmt"
	"strings"
)

// Errorf is like fmt.Errorf, and keeps commands as Textf does.
func Errorf(format string, args ...any) error {
	return &advisingError{fmt.Errorf(format, args...), expand(format, args)}
}

type advisingError struct {
	error
	text Text
}

func (e *advisingError) Text() Text    { return e.text }
func (e *advisingError) Unwrap() error { return e.error }

// Of returns the message of err with its commands. An error that is no Adviser has those of a cause with whose whole
// message its own begins or ends.
func Of(err error) Text {
	var causes []error
	switch err := err.(type) {
	case Adviser:
		return err.Text()
	case interface{ Unwrap() error }:
		causes = []error{err.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = err.Unwrap()
	}
	message := fmt.Sprint(err)
	for _, cause := range causes {
		t := Of(cause)
		if len(t) < 2 {
			continue
		}
		if before, ok := strings.CutSuffix(message, t.String()); ok {
			return Text{before}.add(t)
		}
		if after, ok := strings.CutPrefix(message, t.String()); ok {
			return Text{""}.add(t).add(Text{after})
		}
	}
	return Text{message}
}
