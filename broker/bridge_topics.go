package broker

import (
	"path/filepath"

	"gregor/broker/controller"
	"gregor/log/logdir"
)

func (b *Broker) expected(topics []controller.Topic) []logdir.TopicPartition {
	return replicasOn(b.nodeID, topics)
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
