package groupview

import "gregor/broker/internal/coordinator/groupcoord/lag"

// Meter returns the meter of Read, so that other measurements of the same offsets do not repeat its reads.
func (s *Source) Meter() *lag.Meter { return s.stableMeter }
