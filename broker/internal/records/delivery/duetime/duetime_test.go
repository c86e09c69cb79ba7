package duetime

import (
	"math"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/log/batch"
)

const now = 1_800_000_000_000 // 2027-01-15T08:00:00Z

var withHeaders = config.Delivery{To: "target", AfterMs: 5000, Headers: true}

// record returns a record with the given header keys and values.
func record(t testing.TB, timestamp int64, pairs ...string) *batch.Record {
	t.Helper()
	var headers []batch.RecordHeader
	for i := 0; i < len(pairs); i += 2 {
		headers = append(headers, batch.RecordHeader{Key: pairs[i], Value: []byte(pairs[i+1])})
	}
	var w batch.Builder
	w.Append(timestamp, nil, nil, headers...)
	b, err := w.Finish(nil)
	var reader batch.Reader
	var r batch.Record
	if err != nil || reader.Reset(b, 0) != nil || !reader.Next(&r) {
		t.Fatal(err, reader.Err())
	}
	return &r
}

func TestAcceptedHeaders(t *testing.T) {
	for _, c := range []struct {
		key, value string
		delay      int64
	}{
		{"other", "1s", 5000},
		{AfterHeader, "0s", 0},
		{AfterHeader, "250ms", 250},
		{AfterHeader, "90s", 90 * second},
		{AfterHeader, "2d1h30m", 2*day + 90*minute},
		{AfterHeader, "1.5h", 90 * minute},
		{AfterHeader, "1m0.000000001s", minute + 1},
		{AfterHeader, "366d", config.MaxDeliveryDelayMs},
		{AtHeader, "1800000000123", 123},
		{AtHeader, "1700000000000", 0},
		{AtHeader, "2027-01-15T08:00:01Z", second},
		{AtHeader, "2027-01-15T13:31:00+05:30", minute},
		{AtHeader, "2027-01-15T07:00:00.000000001-01:00", 1},
		{AtHeader, "0001-01-01T00:00:00Z", 0},
	} {
		r := record(t, now, "trace", "x", c.key, c.value)
		var due int64
		var err error
		allocs := testing.AllocsPerRun(5, func() { due, err = Of(withHeaders, r), Check(withHeaders, r, now) })
		if due-now != c.delay || err != nil || allocs != 0 {
			t.Errorf("%s=%s: delay %d, error %v, %v allocations; want delay %d",
				c.key, c.value, due-now, err, allocs, c.delay)
		}
	}
}

func TestRejectedHeaders(t *testing.T) {
	for want, cases := range map[string][][]string{
		"is not a duration": {
			{AfterHeader, ""}, {AfterHeader, "90"}, {AfterHeader, "-1s"}, {AfterHeader, "1 s"}, {AfterHeader, "1.s"},
			{AfterHeader, "s"}, {AfterHeader, "1w"}, {AfterHeader, "1s\n"}, {AfterHeader, strings.Repeat("1s", 20000)},
		},
		"is not a time": {
			{AtHeader, ""}, {AtHeader, "1800000060"}, {AtHeader, "-1"}, {AtHeader, "2027-01-15T08:00:00"},
			{AtHeader, "2027-02-30T08:00:00Z"}, {AtHeader, "2027-01-15T08:00:00+24:00"}, {AtHeader, "\xff\x1b"},
		},
		"more than 366 days": {
			{AfterHeader, "366d1ms"}, {AfterHeader, "18446744073709551617ms"}, {AfterHeader, "213503982335d1d"},
			{AtHeader, "1800000000000000"}, {AtHeader, "99999999999999999999999"}, {AtHeader, "9999-01-01T00:00:00Z"},
		},
		"are both given": {{AtHeader, "1800000000123", AfterHeader, "1s"}},
		"is one of 2":    {{AfterHeader, "1s", AfterHeader, "1s"}},
	} {
		for _, pairs := range cases {
			err := Check(withHeaders, record(t, now, pairs...), now)
			if err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 300 ||
				strings.ContainsAny(err.Error(), "\n\x1b") {
				t.Errorf("%.80q: got %v, want one short line with %q", pairs, err, want)
			}
		}
	}
}

func TestTurningHeadersOffMakesNoRecordEarly(t *testing.T) {
	off, r := config.Delivery{To: "target"}, record(t, now, AfterHeader, "1h")
	if due := Of(off, r); due != now+hour {
		t.Errorf("the delay is %d ms, want an hour", due-now)
	}
	if err := Check(off, r, now); err == nil || !strings.Contains(err.Error(), "gregor.deliver.headers=true") {
		t.Errorf("a new record with a header: %v", err)
	}
}

// FuzzDueTime checks the bounds of Of, and compares what Check accepts with the standard library.
func FuzzDueTime(f *testing.F) {
	for _, value := range []string{"1h0.5s", "3d", "1800000000123", "2027-01-15T13:31:00.25+05:30", "x"} {
		for _, timestamp := range []int64{now, -1, math.MaxInt64} {
			f.Add(value, timestamp)
		}
	}
	f.Fuzz(func(t *testing.T, value string, timestamp int64) {
		for _, key := range []string{AtHeader, AfterHeader} {
			r := record(t, now, key, value)
			accepted, due := Check(withHeaders, r, now) == nil, Of(withHeaders, r)
			want, err := time.Parse(time.RFC3339, value)
			if key == AfterHeader {
				var d time.Duration
				d, err = time.ParseDuration(value)
				want = time.UnixMilli(now).Add(d - time.Microsecond) // it computes fractions as floats
			}
			// Each term of a duration is rounded up.
			late := due - max(want.UnixMilli(), now)
			if accepted && err == nil && (time.UnixMilli(due).Before(want) || late > int64(len(value))) {
				t.Errorf("%s=%q is due at %d, want %d", key, value, due, want.UnixMilli())
			}
			r.Timestamp = timestamp
			due = Of(withHeaders, r)
			if delay := due - max(timestamp, 0); delay < 0 || delay > config.MaxDeliveryDelayMs {
				t.Errorf("%s=%q with timestamp %d is due at %d", key, value, timestamp, due)
			}
		}
	})
}
