package volume

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// burst is how much unused bandwidth, and how many unused operations, a volume saves up, as a time at its limits.
	burst = 10 * time.Millisecond
	// linkFactor is how many times faster than the bandwidth the bytes of a write travel during a burst.
	linkFactor = 4
	// operationSize is the most that counts as one operation, as on Amazon EBS.
	operationSize = 256 << 10
)

// Limits describe the speed of a volume.
type Limits struct {
	Latency    time.Duration // of every write
	MB         int           // 10⁶ bytes a second; 0: no limit
	Operations int           // a second; 0: no limit
}

// ParseLimits reads the form of Limits.String, such as 1ms,250,3000. Numbers that are left out mean no limit.
func ParseLimits(text string) (l Limits, err error) {
	fields := strings.Split(text, ",")
	l.Latency, err = time.ParseDuration(fields[0])
	valid := err == nil && l.Latency >= 0 && len(fields) <= 3
	for i, limit := range []*int{&l.MB, &l.Operations} {
		if valid && i+1 < len(fields) {
			*limit, err = strconv.Atoi(fields[i+1])
			valid = err == nil && *limit >= 0
		}
	}
	if !valid {
		return Limits{}, fmt.Errorf("%q is not a latency, MB/s and operations a second. Write it as 1ms,250,3000", text)
	}
	return l, nil
}

func (l Limits) String() string { return fmt.Sprintf("%v,%d,%d", l.Latency, l.MB, l.Operations) }

// Describe returns the limits in words.
func (l Limits) Describe() string {
	text := fmt.Sprintf("%g ms for a write", float64(l.Latency)/float64(time.Millisecond))
	if l.MB > 0 {
		text += fmt.Sprintf(", %d MB/s", l.MB)
	}
	if l.Operations > 0 {
		text += fmt.Sprintf(", %d operations a second", l.Operations)
	}
	return text
}

// model decides when writes complete. Its times count from any fixed moment.
type model struct {
	Limits
	bandwidth, operations budget
}

// write returns when a write of size bytes that arrives now completes.
func (m *model) write(now time.Duration, size int) time.Duration {
	accepted := now
	if m.MB > 0 {
		transfer := time.Duration(size) * time.Microsecond / time.Duration(m.MB)
		accepted = max(now+transfer/linkFactor, m.bandwidth.spend(now, transfer))
	}
	if m.Operations > 0 {
		share := time.Duration(operations(size)) * time.Second / time.Duration(m.Operations)
		accepted = max(accepted, m.operations.spend(now, share))
	}
	return accepted + m.Latency
}

func operations(size int) int { return (size + operationSize - 1) / operationSize }

// budget is a token bucket, kept as the time until which its rate has been spent.
type budget struct{ spentUntil time.Duration }

// spend returns when the rate covers the cost. That is in the past while savings last.
func (b *budget) spend(now, cost time.Duration) time.Duration {
	b.spentUntil = max(b.spentUntil, now-burst) + cost
	return b.spentUntil
}
