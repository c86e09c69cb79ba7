package broker

import (
	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

const (
	wait         = kafkatest.LongWait
	timeLatest   = kafkatest.TimeLatest
	timeEarliest = kafkatest.TimeEarliest
	timeMax      = kafkatest.TimeMax
)

func setTopicKey(c *kafkatest.Client, topic, key, value string) int16 {
	return c.SetTopicConfig(topic, key, value)
}
func storedEntries(c *kafkatest.Client, topic string) []batch.Entry { return c.StoredEntries(topic) }
