package prose

import (
	"time"

	"github.com/dustin/go-humanize"
)

// Bytes returns a size such as "300 B" or "1.5 MiB". It treats a negative one as 0.
func Bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// Millis is Duration for milliseconds. Settings and timestamps can span more than a time.Duration does.
func Millis(ms int64) string {
	const year = int64(365 * 24 * time.Hour / time.Millisecond)
	if ms >= 10*year {
		return Count(ms/year, "year")
	}
	return Duration(time.Duration(max(ms, 0)) * time.Millisecond)
}
