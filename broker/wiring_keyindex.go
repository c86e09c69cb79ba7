package broker

import (
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/keyindex"
)

// startKeyIndexes keeps the indexes of topics with gregor.key.index.
func (b *Broker) startKeyIndexes(disks *diskspace.Guard) *keyindex.Indexer {
	indexer := keyindex.New(keyindex.Config{
		FS:       b.fs,
		Catalog:  b.replicas.Catalog(),
		DiskFull: func(dir string) bool { return disks.Stopped(dir) != nil },
		Logger:   b.logger,
		Now:      b.now,
	})
	b.stops = append(b.stops, indexer.Stop)
	b.replicas.Observe(replica.Observer{
		TopicAdded:        func(t *replica.Topic, _ bool) { indexer.TopicChanged(t) },
		PartitionsChanged: indexer.TopicChanged,
		ConfigChanged:     indexer.TopicChanged,
	})
	return indexer
}
