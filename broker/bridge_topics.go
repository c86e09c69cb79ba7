package broker

import (
	"context"

	"gregor/broker/internal/replica"
	"gregor/broker/internal/zookeeper"
)

type sharedTree = zookeeper.Tree

func (b *Broker) checkSeat() error { return b.control.RequireActive() }

func (b *Broker) observeMaintenance() {
	b.replicas.Observe(replica.Observer{
		TopicAdded: func(*replica.Topic, bool) { b.configChanged() },
		ConfigChanged: func(*replica.Topic) {
			b.configChanged()
			b.retentionChanged()
		},
	})
}

func (b *Broker) reconfigure(t *replica.Topic, own map[string]string) {
	b.replicas.FollowConfig(t, own)
}

func (b *Broker) setLeadership(p *replica.Partition, l *replica.Leadership) {
	b.replicas.SetLeadership(p, l)
}

func (b *Broker) readTopicConfig(ctx context.Context, name string) (map[string]string, error) {
	return b.control.TopicConfig(ctx, name)
}
