package broker

import "gregor/broker/internal/conversion"

// Conversions counts the records that one client id has had converted between message formats.
type Conversions = conversion.Stats

// Conversions lists the client ids that have caused conversions since the start: consumers before Fetch version 4,
// producers before Produce version 3, and clients of a topic that stores an old format (message.format.version). At
// most 200 ids are counted separately.
func (b *Broker) Conversions() []Conversions { return b.conversions.Stats() }
