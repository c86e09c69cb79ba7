package brokertest

import "gregor/internal/meta"

// ToolTopic creates a topic as Kafka's tools before 2.8 do. Replicas are JSON, such as `"0":[7],"1":[0]`.
func ToolTopic(name, replicas string) meta.Op {
	return meta.CreateOp(meta.TopicPath(name), []byte(`{"version":1,"partitions":{`+replicas+`}}`), meta.Persistent)
}

// ConfigNotification announces that the configuration of an entity such as "topics/a" has changed.
func ConfigNotification(entity string) meta.Op {
	return meta.SequentialOp(meta.ConfigChangePrefix, meta.ConfigChange{Entity: entity}.Encode())
}

// UnreachableBroker registers a broker at port 0, which cannot be connected to.
func UnreachableBroker(id int32) meta.Op {
	node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "127.0.0.1"}}}
	return meta.CreateOp(meta.BrokerPath(id), node.Encode(), meta.Ephemeral)
}

// MarkForDeletion asks the controller to delete a topic, as Kafka's tools do.
func (b *Broker) MarkForDeletion(name string) {
	b.T.Helper()
	b.Change(meta.CreateOp(meta.DeleteTopicPath(name), nil, meta.Persistent))
}

// Shows returns the condition that clients see a topic in a state, in the form of kafkatest.Client.TopicMetadata.
func (b *Broker) Shows(topic, state string) func() bool {
	return func() bool {
		c := b.Dial()
		defer c.Conn.Close()
		return c.TopicMetadata(topic) == state
	}
}
