package broker

import "gregor/broker/internal/inspect/recordview"

func (b *Broker) serveRecordView(in inspected) {
	recordview.Register(in.questions, recordview.Config{
		Catalog: b.replicas.Catalog(), Cluster: b.cluster, Quotas: b.quotas, Audit: b.audit,
		KeyIndexes: in.keyIndexes, SearchedBytes: &in.searchedBytes,
	})
}
