package grouprecord

import "fmt"

const (
	// MaxNameLength is the most bytes of any string in a record. A key has 16 bits for the length, and Kafka refuses to
	// read a longer string in a value too.
	MaxNameLength = 1<<15 - 1
	// MaxSubscriptionBytes limits the topic names of one member, counting one more byte for each name.
	MaxSubscriptionBytes = 1 << 20
)

// The checks return a sentence for the client that sent the request, or nothing if all is well.

// NameProblem says why a record cannot hold a string of a request. field is its name there.
func NameProblem(field, value string) string {
	if len(value) <= MaxNameLength {
		return ""
	}
	return fmt.Sprintf("%s has %d bytes. Use at most %d.", field, len(value), MaxNameLength)
}

// SubscriptionProblem says why a record cannot hold the topic names that a member subscribes to.
func SubscriptionProblem(topics []string) string {
	size := len(topics)
	for _, name := range topics {
		if problem := NameProblem("A subscribed topic name", name); problem != "" {
			return problem
		}
		size += len(name)
	}
	if size > MaxSubscriptionBytes {
		return fmt.Sprintf("SubscribedTopicNames has %d bytes. Use at most %d.", size, MaxSubscriptionBytes)
	}
	return ""
}
