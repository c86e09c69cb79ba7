package rules

import "strings"

// StreamsApplication returns the Kafka Streams application that has a topic as an internal one, or "". That is the
// group with the longest id for which the topic is named "ID-NAME-SUFFIX".
func StreamsApplication[V any](name string, groups map[string]V) string {
	for _, suffix := range []string{"-changelog", "-repartition", "-topic"} {
		id, ok := strings.CutSuffix(name, suffix)
		if !ok || suffix == "-topic" && !strings.Contains(strings.ToLower(id), "-subscription-") { // of a foreign-key join
			continue
		}
		for strings.Contains(id, "-") {
			id = id[:strings.LastIndex(id, "-")]
			if _, exists := groups[id]; exists {
				return id
			}
		}
	}
	return ""
}
