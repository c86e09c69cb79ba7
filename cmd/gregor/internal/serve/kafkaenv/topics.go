package kafkaenv

import "strings"

// createTopics turns KAFKA_CREATE_TOPICS into a setting, which takes commas and line ends as separators.
func (i *image) createTopics() {
	const separatorName = "KAFKA_CREATE_TOPICS_SEPARATOR"
	list := i.take("KAFKA_CREATE_TOPICS")
	i.take(separatorName)
	if separator := lookup(i.environ, separatorName); separator != "" { // it may be a space
		list = strings.ReplaceAll(list, separator, "\n")
	}
	if list != "" {
		i.values["gregor.apply.topics"] = list
	}
}
