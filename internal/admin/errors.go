package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/problem/advice"
)

// codedError is a message for the user with Kafka's error code, from which the console derives its HTTP status.
type codedError struct {
	code *kerr.Error
	text advice.Text
}

func (e *codedError) Error() string     { return e.text.String() }
func (e *codedError) Text() advice.Text { return e.text }
func (e *codedError) Unwrap() error     { return e.code }

func errorf(code *kerr.Error, format string, args ...any) error {
	return &codedError{code, advice.Textf(format, args...)}
}

// ResponseError returns the error in a response, or nil. The broker's message is made safe for a terminal.
func ResponseError(code int16, message *string) error {
	if code == 0 || message == nil || *message == "" {
		return kerr.ErrorForCode(code)
	}
	k := kerr.TypedErrorForCode(code)
	printable := strings.FieldsFunc(*message, func(r rune) bool { return !unicode.IsPrint(r) })
	return errorf(k, "%s (%s)", strings.TrimSuffix(strings.Join(printable, " "), "."), k.Message)
}

// NamedSetting returns the longest of the keys that a broker's error names, or "". The protocol has no field for it.
func NamedSetting(err error, keys ...string) (named string) {
	if err == nil {
		return ""
	}
	for _, key := range keys {
		// A key may be the start or the end of a longer one. A full stop after it only ends the sentence.
		alone := regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(strings.ToValidUTF8(key, "")) + `\.?($|[^\w.-])`)
		if len(key) > len(named) && alone.MatchString(err.Error()) {
			named = key
		}
	}
	return named
}

// Fix says how to correct a request.
type Fix string

// The fixes that a front end may reword, to name its own flags or fields.
const (
	FixBeyondEnd Fix = "choose other partitions, or write end to delete everything"
	FixFuture    Fix = "to delete everything, write end"
	FixNotShare  Fix = "omit share, or use another id"
	FixNoOffsets Fix = "choose topics and a target other than a shift"
)

// RequestError is an INVALID_REQUEST with its fix.
type RequestError struct {
	Cause string
	Fix   Fix
}

func (e RequestError) Error() string { return e.Cause + "; " + string(e.Fix) }
func (RequestError) Unwrap() error   { return kerr.InvalidRequest }

func invalid(fix Fix, format string, args ...any) error {
	return RequestError{fmt.Sprintf(format, args...), fix}
}

// IsWithheld reports whether a request has failed in one of the ways in which hosted services keep it from all users.
func IsWithheld(err error) bool {
	return slices.ContainsFunc([]error{
		errors.ErrUnsupported, kerr.UnsupportedVersion, kerr.PolicyViolation, kerr.InvalidRequest,
		context.DeadlineExceeded, os.ErrDeadlineExceeded, io.EOF,
	}, func(way error) bool { return errors.Is(err, way) })
}
