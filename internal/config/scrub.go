package config

import "time"

const (
	scrubRate     = "gregor.scrub.bytes.per.second"
	scrubInterval = "gregor.scrub.interval.ms"
)

func scrubKeys() []key {
	return []key{
		{name: scrubRate, typ: Long, def: "4194304", rule: atLeast(0), dynamic: true, access: Unrelated(),
			doc: "How fast a broker reads its segments in the background to find damage. 0 turns that off."},
		{name: scrubInterval, typ: Long, def: "86400000", rule: atLeast(100), dynamic: true, access: Unrelated(),
			doc: "The least time between the starts of two passes over all segments."},
	}
}

// Scrub has the settings of the background check for damage.
type Scrub struct {
	BytesPerSecond int64 // 0 if it is off
	Interval       time.Duration
}

func (b *builder) scrub() {
	b.server.Scrub = Scrub{BytesPerSecond: b.server.integer(scrubRate), Interval: b.server.duration(scrubInterval)}
}
