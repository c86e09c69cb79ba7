package groupview

import "gregor/broker/internal/coordinator/groupcoord/lag"

// Meter returns the source's meter, so that other measurements of the same offsets do not repeat its reads.
func (s *Source) Meter() *lag.Meter { return s.meter }
