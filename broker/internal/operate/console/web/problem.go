package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
)

// Problem is an error as RFC 9457 describes it. In JSON it has the members title, status, detail and, if Kafka is set,
// error.
type Problem struct {
	Status int
	Kafka  string         // Kafka's name for the error, such as UNKNOWN_TOPIC_OR_PARTITION; may be empty
	Detail string         // the value, the cause and the fix
	Extra  map[string]any // further members
	Header http.Header    // of the response, such as Location
}

// Errorf returns a problem that Kafka has no name for.
func Errorf(status int, format string, args ...any) *Problem {
	return &Problem{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// BadRequest returns a problem with status 400.
func BadRequest(format string, args ...any) *Problem {
	p := Errorf(http.StatusBadRequest, format, args...)
	p.Kafka = kerr.InvalidRequest.Message
	return p
}

// RetryAfter returns a problem that tells the client how long to wait.
func RetryAfter(status int, wait time.Duration, detail string) *Problem {
	seconds := (wait + time.Second - 1) / time.Second
	return Errorf(status, "%s", detail).With("retry_after_ms", wait.Milliseconds()).
		WithHeader("Retry-After", strconv.FormatInt(int64(seconds), 10))
}

// With adds a member to p, and returns p.
func (p *Problem) With(member string, value any) *Problem {
	if p.Extra == nil {
		p.Extra = make(map[string]any)
	}
	p.Extra[member] = value
	return p
}

// WithHeader adds a response header to p, and returns p.
func (p *Problem) WithHeader(name, value string) *Problem {
	if p.Header == nil {
		p.Header = make(http.Header)
	}
	p.Header.Add(name, value)
	return p
}

func (p *Problem) Error() string { return p.Detail }

// MarshalJSON implements json.Marshaler.
func (p *Problem) MarshalJSON() ([]byte, error) {
	members := map[string]any{"title": http.StatusText(p.Status), "status": p.Status, "detail": p.Detail}
	if p.Kafka != "" {
		members["error"] = p.Kafka
	}
	maps.Copy(members, p.Extra)
	return json.Marshal(members)
}

// ProblemOf returns the Problem that err wraps, or else a new one whose status follows from Kafka's error for err.
func ProblemOf(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return tooLarge(large.Limit)
	}
	if errors.Is(err, context.Canceled) {
		return Errorf(http.StatusServiceUnavailable, "the request was cancelled; try again")
	}
	k := kafkaerr.Of(err)
	p := &Problem{Status: statusOf(k), Kafka: k.Message, Detail: k.Description}
	if message := kafkaerr.Message(err); message != nil {
		p.Detail = *message
	}
	if silent, ok := errors.AsType[relay.Unreachable](err); ok {
		p.With("silent_brokers", []relay.Unreachable{silent})
	}
	return p
}

func tooLarge(limit int64) *Problem {
	return Errorf(http.StatusRequestEntityTooLarge, "the body is larger than the limit of %d bytes", limit)
}

// unreadable describes why a body could not be read, which is never the broker's fault.
func unreadable(err error) *Problem {
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return tooLarge(large.Limit)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return Errorf(http.StatusRequestTimeout, "the body did not arrive in time")
	}
	return BadRequest("cannot read the body: %v", err)
}

func statusOf(k *kerr.Error) int {
	switch k {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, kerr.DelegationTokenAuthorizationFailed, kerr.TopicDeletionDisabled:
		return http.StatusForbidden
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.GroupIDNotFound, kerr.TransactionalIDNotFound,
		kerr.ResourceNotFound:
		return http.StatusNotFound
	case kerr.TopicAlreadyExists, kerr.NonEmptyGroup, kerr.GroupSubscribedToTopic, kerr.UnknownMemberID,
		kerr.RebalanceInProgress, kerr.ReassignmentInProgress, kerr.NoReassignmentInProgress, kerr.PolicyViolation,
		kerr.InvalidTxnState:
		return http.StatusConflict
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return http.StatusRequestEntityTooLarge
	case kerr.OffsetOutOfRange:
		return http.StatusRequestedRangeNotSatisfiable
	case kerr.ThrottlingQuotaExceeded:
		return http.StatusTooManyRequests
	case kerr.UnknownServerError:
		return http.StatusInternalServerError
	case kerr.RequestTimedOut:
		return http.StatusGatewayTimeout
	case kerr.BrokerNotAvailable:
		return http.StatusServiceUnavailable
	}
	if k.Retriable {
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}
