package broker

// Conversions counts the records that one client id has had converted between message formats.
type Conversions struct {
	ClientID string // empty for clients without an id, and for Others
	Others   bool   // the sum of all ids beyond the first 200
	// Produced counts records converted on writing, and ProducedBytes their size as the producer sent them.
	Produced, ProducedBytes int64
	// Fetched counts records converted on reading, and FetchedBytes their size as the consumer got them.
	Fetched, FetchedBytes int64
	// Version is the version of the last request that caused a conversion.
	Version int16
}

func (b *instance) Conversions() []Conversions {
	all := []Conversions{}
	for _, s := range b.conversions.Stats() {
		all = append(all, Conversions(s))
	}
	return all
}

// CleanerStats counts the work of compaction since the start.
type CleanerStats struct {
	Rounds         int64 // logs that were compacted
	Failures       int64 // rounds that failed
	Damaged        int64 // partitions that are skipped because their logs are corrupt
	Seconds        float64
	BytesRead      int64
	BytesWritten   int64
	RecordsRead    int64
	RecordsRemoved int64
	SegmentsGone   int64 // segments that were merged into others
	LargestIndex   int64 // size in bytes of the largest key index
}

func (b *instance) CleanerStats() CleanerStats { return CleanerStats(b.maintenance.CleanerStats()) }
