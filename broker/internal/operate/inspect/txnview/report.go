package txnview

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func nameOf(p Partition) TopicPartition { return TopicPartition{p.Topic, p.Partition} }

// Hold is a partition and the transaction that holds it back.
type Hold struct {
	Partition
	By *Transaction
}

// ByPartition returns the partitions that are held back.
func ByPartition(r Report) map[TopicPartition]Hold {
	holds := make(map[TopicPartition]Hold)
	for i := range r.Transactions {
		for _, p := range r.Transactions[i].Partitions {
			holds[nameOf(p)] = Hold{p, &r.Transactions[i]}
		}
	}
	return holds
}
