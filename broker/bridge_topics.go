package broker

import (
	"context"

	"gregor/broker/internal/replica"
	"gregor/broker/internal/zookeeper"
)

type sharedTree = zookeeper.Tree

func (b *Broker) observeCoordinators() {
	b.replicas.Observe(replica.Observer{
		TopicAdded: func(t *replica.Topic, complete bool) {
			if complete {
				b.groups.topicAdded(t)
				b.txns.topicAdded(t)
			}
		},
		TopicRemoved: func(t *replica.Topic, deleted bool) {
			if deleted {
				b.groups.topicDeleted(t.Name)
				b.txns.topicDeleted(t.Name)
			}
		},
		LeadershipChanged: func(p *replica.Partition) {
			b.groups.leadershipChanged(p)
			b.txns.leadershipChanged(p)
		},
	})
}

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
