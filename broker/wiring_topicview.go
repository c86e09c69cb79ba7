package broker

import "gregor/broker/internal/inspect/topicview"

func (b *Broker) serveTopicView(in inspected) {
	topicview.Register(in.questions, topicview.Config{
		Catalog:     b.replicas.Catalog(),
		Cluster:     b.cluster,
		Settings:    b.settings.Current,
		Maintenance: b.maintenance,
		Archiver:    in.archiver,
		Delivery:    in.delivery,
		History:     in.history,
		Now:         b.now,
	})
}
