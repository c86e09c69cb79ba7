package web

import (
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/limits/units"
)

// Param returns a wildcard of the path, or else a field of the form after ReadForm, or else a parameter of the query.
// It never reads the body. The functions below treat an empty parameter as a missing one, as forms need it.
func (r *Request) Param(name string) string {
	if value := r.PathValue(name); value != "" {
		return value
	}
	if r.PostForm.Has(name) {
		return r.PostForm.Get(name)
	}
	return r.URL.Query().Get(name)
}

// Int returns a parameter that must be from low to high, or fallback if it is missing.
func (r *Request) Int(name string, fallback, low, high int64) (int64, error) {
	text := strings.TrimSpace(r.Param(name))
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < low || n > high {
		return 0, BadRequest("%s=%.100q: must be a whole number from %d to %d", name, text, low, high)
	}
	return n, nil
}

// Bool returns a parameter that is false if it is missing. A checkbox's "on" is true, and so is a bare "?name".
func (r *Request) Bool(name string) (bool, error) {
	switch text := r.Param(name); strings.ToLower(text) {
	case "":
		return r.URL.Query().Has(name) && !strings.Contains("&"+r.URL.RawQuery, "&"+name+"="), nil
	case "true", "1", "on", "yes":
		return true, nil
	case "false", "0", "off", "no":
		return false, nil
	default:
		return false, BadRequest("%s=%.100q: must be true or false", name, text)
	}
}

// Time returns a parameter in a form of ParseTime, or the zero time if it is missing.
func (r *Request) Time(name string) (time.Time, error) {
	text := r.Param(name)
	if strings.TrimSpace(text) == "" {
		return time.Time{}, nil
	}
	return ParseTime(name, text, time.Now())
}

// ParseTime reads a time as the commands do, or as milliseconds since 1970. A time without a zone is in UTC. A time
// before 1970 becomes 1970, since Kafka gives negative timestamps other meanings. The error names the parameter.
func ParseTime(name, text string, now time.Time) (time.Time, error) {
	t, ok := parseTime(strings.TrimSpace(text), now)
	if !ok || t.UTC().Year() > 9999 {
		return time.Time{}, BadRequest("%s=%.100q: must be a time such as 2026-01-31T08:00:00Z, "+
			"milliseconds since 1970, or an age such as 10m or 7d", name, text)
	}
	// These are 2001 to 2286 in seconds. As milliseconds they would silently mean the start of every log.
	if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil && n >= 1e9 && n < 1e10 {
		return time.Time{}, BadRequest("%s=%d looks like seconds since 1970; give milliseconds, as in %[2]d000", name, n)
	}
	if t.Unix() < 0 {
		t = time.Unix(0, 0)
	}
	return t.UTC(), nil
}

// ParseRecordTime is ParseTime for the timestamp of a new record, which must not be moved to 1970.
func ParseRecordTime(text string, now time.Time) (time.Time, error) {
	if t, ok := parseTime(strings.TrimSpace(text), now); ok && t.Unix() < 0 {
		return time.Time{}, BadRequest("timestamp=%.100q is before 1970, which Kafka cannot store; "+
			"leave it out to use the current time", text)
	}
	return ParseTime("timestamp", text, now)
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.UnixMilli(ms), ms >= 0
	}
	return units.ParseMoment(RestoreZoneSign(text), now.UTC())
}

// RestoreZoneSign puts back the + of a time's zone, which a query turns into a space.
func RestoreZoneSign(text string) string {
	clock, zone, _ := strings.CutLast(text, " ")
	if strings.Contains(clock, ":") && zone != "" && strings.Trim(zone, "0123456789:") == "" {
		return clock + "+" + zone
	}
	return text
}

// List returns the parameters q, sort, limit and after.
func (r *Request) List() (listing.Query, error) {
	limit, err := r.Int("limit", listing.DefaultLimit, 1, listing.MaxLimit)
	return listing.Query{
		Search: strings.TrimSpace(r.Param("q")), Sort: r.Param("sort"), Limit: int(limit), After: r.Param("after"),
	}, err
}
