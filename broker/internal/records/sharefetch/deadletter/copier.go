package deadletter

import (
	"fmt"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/metanode"
)

// whyNotCopy returns why the records of a topic must not be copied for a stored copier, or "" if they may be. A group
// has no copier if it was configured without an authorizer, by an older version or by Kafka.
func (w *Writer) whyNotCopy(stored, topic string) string {
	if stored == "" {
		return ""
	}
	const again = "turn errors.deadletterqueue.copy.record.enable off and on again as a user who may read the topic"
	copier, err := metanode.ParseCopier(stored)
	user := w.config.As(api.Principal{Type: copier.Type, Name: copier.Name}, copier.Host)
	switch {
	case user.Unrestricted():
		return ""
	case err != nil:
		return fmt.Sprintf("the user who set up the group's copies is unknown, since %v; %s", err, again)
	case user.May(api.Read, api.Topic(topic)):
		return ""
	}
	return fmt.Sprintf("%v needs READ on topic %s, having set up the group's copies from host %v; grant that, or %s",
		user.Principal, topic, copier.Host, again)
}
