package segments

// Kind is the type of a record. The values are Kafka's API keys.
type Kind uint8

// The kinds of record.
const (
	KindSegment   Kind = iota // RemoteLogSegmentMetadataRecord
	KindUpdate                // RemoteLogSegmentMetadataUpdateRecord
	KindPartition             // RemotePartitionDeleteMetadataRecord
)

// Deletion is how far the deletion of a partition is. The values are Kafka's.
type Deletion int8

// The states of a deleted partition.
const (
	DeletionMarked Deletion = iota
	DeletionStarted
	DeletionFinished
)

// Record is the value of a record in __remote_log_metadata. The records have no keys.
type Record struct {
	Kind      Kind
	Partition Partition
	Broker    int32
	Time      int64    // in Unix milliseconds
	Segment   Segment  // an update has only the id, the state and the custom metadata
	Deletion  Deletion // of KindPartition
	Leader    *Leader  // nil unless the record is a claim
}

// Leader is what the leader of a partition records about itself.
type Leader struct {
	Epoch    int32
	LogStart int64
	// Purges says that tiered storage was turned off with remote.log.delete.on.disable.
	Purges bool
}

// Started returns the record that must be durable before any object of s is stored.
func (p Partition) Started(s Segment) Record {
	s.State, s.Abandoned = CopyStarted, false
	return Record{Kind: KindSegment, Partition: p, Time: int64(s.CopiedAt) * 1000, Segment: s}
}

// Update returns the record that gives s another state.
func (p Partition) Update(s Segment, to State) Record {
	r := Record{Kind: KindUpdate, Partition: p, Segment: Segment{ID: s.ID, State: to}}
	r.Segment.setRare(nil, s.CustomMetadata())
	return r
}

// Claim returns the record by which a leader fences its predecessors. Kafka has no record for that, so it takes the
// form of the last update of a segment that never existed.
func (p Partition) Claim(l Leader) Record {
	r := p.Update(Segment{}, DeleteFinished)
	r.Leader = &l
	return r
}

// Deleting returns the record of a step in the deletion of the whole partition.
func (p Partition) Deleting(step Deletion) Record {
	return Record{Kind: KindPartition, Partition: p, Deletion: step}
}

// History returns the records that take a new segment to the state of s.
func (p Partition) History(s Segment) []Record {
	records := []Record{p.Started(s)}
	for state := CopyFinished; state <= s.State; state++ {
		if state != CopyFinished || !s.Abandoned {
			records = append(records, p.Update(s, state))
		}
	}
	return records
}
