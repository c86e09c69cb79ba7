package protocol

import "fmt"

// maxTopicName is Kafka's limit for topic names, in characters: the name and "-<partition>" must fit into a file name.
const maxTopicName = 249

// TopicNameError is why Kafka does not allow a name for a topic.
type TopicNameError string

// Error returns Kafka's words, which clients show to their users.
func (e TopicNameError) Error() string { return "Topic name is invalid: " + string(e) }

// CheckTopicName returns nil or a TopicNameError.
func CheckTopicName(name string) error {
	if reason := TopicNameFault(name); reason != "" {
		return TopicNameError(reason)
	}
	return nil
}

// TopicNameFault says what is wrong with the name of a topic. It is empty if the name is valid.
func TopicNameFault(name string) string {
	switch {
	case name == "":
		return "the empty string is not allowed"
	case name == "." || name == "..":
		return "'" + name + "' is not allowed"
	case len(name) > maxTopicName:
		return fmt.Sprintf("the length of '%s' is longer than the max allowed length %d", name, maxTopicName)
	}
	for i := range len(name) {
		c := name[i]
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-') {
			return "'" + name + "' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
		}
	}
	return ""
}
