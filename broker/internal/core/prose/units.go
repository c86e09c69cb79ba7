package prose

import (
	"math"
	"strconv"
	"time"
)

// Bytes returns a size such as "300 B" or "1.5 MiB". It treats a negative one as 0.
func Bytes(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	size := float64(max(n, 0))
	for ; math.Round(size) >= 1024; size /= 1024 {
		units = units[1:]
	}
	if size >= 100 {
		size = math.Round(size)
	}
	return strconv.FormatFloat(math.Round(size*10)/10, 'f', -1, 64) + " " + units[0]
}

// Millis is Duration for milliseconds. Settings and timestamps can span more than a time.Duration does.
func Millis(ms int64) string {
	const year = int64(365 * 24 * time.Hour / time.Millisecond)
	if ms >= 10*year {
		return Count(ms/year, "year")
	}
	return Duration(time.Duration(max(ms, 0)) * time.Millisecond)
}
