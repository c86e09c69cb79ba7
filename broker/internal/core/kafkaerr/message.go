package kafkaerr

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
)

// New returns an error with one of Kafka's codes and a message for the user.
func New(k *kerr.Error, format string, args ...any) error {
	return &controller.Error{Kafka: k, Message: fmt.Sprintf(format, args...)}
}

// Message returns the error message for a response. It is nil for nil, and for an error made with an empty message.
func Message(err error) *string {
	if err == nil {
		return nil
	}
	var refused *controller.Error
	if errors.As(err, &refused) {
		if refused.Message == "" {
			return nil
		}
		return shorten(refused.Message)
	}
	text := err.Error()
	if k, ok := err.(*kerr.Error); ok {
		text = k.Description
	}
	return shorten(text)
}

// shorten makes a message fit into a string of the protocol. It removes the middle, because the cause and the fix
// stand around the long name.
func shorten(text string) *string {
	const kept = 500
	if len(text) > math.MaxInt16 {
		text = strings.ToValidUTF8(text[:kept]+"..."+text[len(text)-kept:], "")
	}
	return &text
}

// UnknownTopic returns UNKNOWN_TOPIC_OR_PARTITION with Kafka's own message.
func UnknownTopic() error {
	return New(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
}
