package broker

import (
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/maintenance"
)

// Conversions counts the records that one client id has had converted between message formats.
type Conversions = conversion.Stats

// Conversions lists the client ids that have caused conversions since the start: consumers before Fetch version 4,
// producers before Produce version 3, and clients of a topic that stores an old format (message.format.version). At
// most 200 ids are counted separately.
func (b *Broker) Conversions() []Conversions { return b.conversions.Stats() }

// CleanerStats counts the work of compaction since the start.
type CleanerStats = maintenance.CleanerStats

// CleanerStats returns the counters of compaction.
func (b *Broker) CleanerStats() CleanerStats { return b.maintenance.CleanerStats() }
