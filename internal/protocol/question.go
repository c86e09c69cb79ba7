package protocol

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Question names a question, and gives the types of its parameters and of its answer. Both must survive a round trip
// through JSON. The caller must not modify an answer's slices unless the function that answers has made them for it.
type Question[In, Out any] string

// ErrNoAnswer matches every Unreachable.
var ErrNoAnswer = errors.New("did not answer")

// Unreachable is a broker that did not answer. As an error, it is BROKER_NOT_AVAILABLE.
type Unreachable struct {
	Broker int32  `json:"broker"`
	Reason string `json:"reason"`
	// Unsupported says that the broker runs, but does not know the question.
	Unsupported bool `json:"-"`
}

func (s Unreachable) Error() string {
	return fmt.Sprintf("broker %d %v: %s", s.Broker, ErrNoAnswer, s.Reason)
}

// Is matches ErrNoAnswer.
func (Unreachable) Is(target error) bool { return target == ErrNoAnswer }

// Unwrap returns Kafka's error.
func (Unreachable) Unwrap() error { return kerr.BrokerNotAvailable }

// Subject names the topic, group or transactional id that a question is about.
type Subject struct {
	Name      string `json:"name"`
	Partition *int32 `json:"partition,omitempty"` // only of a topic
}
