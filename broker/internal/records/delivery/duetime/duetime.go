package duetime

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/config"
	"gregor/log/batch"
)

// The headers with which a record sets its own time.
const (
	AtHeader    = "gregor-deliver-at"    // milliseconds since 1970, or RFC 3339
	AfterHeader = "gregor-deliver-after" // a duration such as 90s
)

// IsHeader reports whether key is one of the headers that set a record's time.
func IsHeader(key string) bool { return key == AtHeader || key == AfterHeader }

// Of returns when r is due, in milliseconds since 1970. That is never before its timestamp, and never more than
// config.MaxDeliveryDelayMs after it.
//
// A header counts even if d does not allow headers any more, so that turning them off makes no record early. Records
// that were written before the topic delivered have passed no Check: a header that cannot be read is ignored, and a
// missing timestamp counts as 1970.
func Of(d config.Delivery, r *batch.Record) int64 {
	from := min(max(r.Timestamp, 0), math.MaxInt64-config.MaxDeliveryDelayMs)
	delay := d.AfterMs
	if own, ok := requestOf(r.Headers).delay(from); ok {
		delay = own
	}
	return max(r.Timestamp, from+min(delay, config.MaxDeliveryDelayMs))
}

// Check returns an error if r, which is appended at now, asks for a time that Of would not keep.
func Check(d config.Delivery, r *batch.Record, now int64) error {
	q := requestOf(r.Headers)
	if q.ats+q.afters == 0 {
		return nil
	}
	delay, ok := q.delay(now)
	switch {
	case !d.Headers:
		return fmt.Errorf("header %s is not allowed in this topic: "+
			"remove it, or set gregor.deliver.headers=true on the topic", q)
	case q.ats > 0 && q.afters > 0:
		return errors.New("headers " + AtHeader + " and " + AfterHeader + " are both given: send only one")
	case q.ats+q.afters > 1:
		return fmt.Errorf("header %s is one of %d with that name: send only one", q, q.ats+q.afters)
	case !ok && q.ats > 0:
		return fmt.Errorf("header %s is not a time: "+
			"give milliseconds (not seconds) since 1970, or RFC 3339 such as 2030-01-31T09:00:00Z", q)
	case !ok:
		return fmt.Errorf("header %s is not a duration: "+
			"give a number with the unit ms, s, m, h or d, such as 90s or 1h30m", q)
	case delay > config.MaxDeliveryDelayMs && q.ats > 0:
		return fmt.Errorf("header %s is more than %d days ahead: give an earlier time, in milliseconds or RFC 3339",
			q, config.MaxDeliveryDelayMs/day)
	case delay > config.MaxDeliveryDelayMs:
		return fmt.Errorf("header %s is more than %d days: give a shorter delay", q, config.MaxDeliveryDelayMs/day)
	}
	return nil
}

// request is what the headers of a record ask for.
type request struct {
	at, after   []byte
	ats, afters int // how often each is given
}

func requestOf(h batch.Headers) (q request) {
	q.at, q.ats = h.Lookup(AtHeader)
	q.after, q.afters = h.Lookup(AfterHeader)
	return q
}

// delay returns the longest delay from the given time that q asks for, and false if it has none that can be read.
func (q request) delay(from int64) (int64, bool) {
	delay, ok := parseDuration(q.after)
	if at, isTime := parseTime(q.at); isTime {
		return max(delay, max(at, from)-from), true
	}
	return delay, ok
}

// String returns the header for a message, quoted and shortened, since its value can be anything.
func (q request) String() string {
	name, value := AfterHeader, q.after
	if q.ats > 0 {
		name, value = AtHeader, q.at
	}
	if len(value) > maxValue {
		return fmt.Sprintf("%s=%q...", name, value[:maxValue])
	}
	return fmt.Sprintf("%s=%q", name, value)
}
