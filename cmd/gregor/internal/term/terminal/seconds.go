package terminal

import "time"

// Seconds is a duration that is a number in JSON and has units in a table.
type Seconds int64

// String returns a text such as 1h2m3s.
func (s Seconds) String() string { return (time.Duration(s) * time.Second).String() }

// Age returns the time since a Kafka timestamp, or nil if the timestamp is absent.
func Age(unixMilli int64) *Seconds {
	if unixMilli < 0 {
		return nil
	}
	return new(Seconds(max(time.Since(time.UnixMilli(unixMilli)), 0) / time.Second))
}
