package broker

import "gregor/broker/internal/inspect/txnview"

func (b *Broker) serveTxnView(in inspected) {
	txnview.Register(in.questions, txnview.Config{Catalog: b.replicas.Catalog(), Coordinator: in.txns, Now: b.now})
}
