package broker

import "gregor/broker/internal/inspect/groupexplain"

func (b *Broker) serveGroupExplanations(in inspected) {
	groupexplain.Register(in.questions, groupexplain.Config{
		Groups: in.consumerGroups, Catalog: b.replicas.Catalog(), Source: in.groupSource,
	})
}
