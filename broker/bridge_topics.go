package broker

import (
	"path/filepath"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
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

func (b *Broker) observeMaintenance() {
	b.replicas.Observe(replica.Observer{
		TopicAdded:    func(*replica.Topic, bool) { b.maintenance.TopicsChanged() },
		ConfigChanged: func(*replica.Topic) { b.maintenance.ConfigChanged() },
	})
}
