package kafkaerr

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
)

// New makes an error with one of Kafka's codes and a text for the user.
func New(k *kerr.Error, format string, args ...any) error {
	return &controller.Error{Kafka: k, Message: fmt.Sprintf(format, args...)}
}

// Message is what an answer with a message says of an error: nil for none, and for one that was refused without a text.
func Message(err error) *string {
	if err == nil {
		return nil
	}
	var refused *controller.Error
	if errors.As(err, &refused) {
		if refused.Message == "" {
			return nil
		}
		return &refused.Message
	}
	text := err.Error()
	if k, ok := err.(*kerr.Error); ok {
		text = k.Description
	}
	return &text
}

// UnknownTopic is Kafka's text for a topic that is not there.
func UnknownTopic() error {
	return New(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
}
