package units

import (
	"strconv"
	"strings"
	"testing"
)

func TestConvert(t *testing.T) {
	for _, tc := range [][3]string{
		{"retention.ms", "7d", "604800000"},
		{"retention.ms", " 1h 30m ", "5400000"},
		{"retention.ms", "1.5 Days", "129600000"},
		{"retention.ms", "010s", "10000"},
		{"log.retention.hours", "1w", "168"},
		{"segment.bytes", "1GiB", "1073741824"},
		{"max.message.bytes", "10MB", "10485760"},
		{"leader.replication.throttled.rate", "1M", "1048576"},
		{"producer_byte_rate", "1MiB/s", "1048576"},

		{"retention.ms", "-1", "-1"},
		{"retention.ms", "-1d", "-1d"},
		{"retention.ms", "1,5d", "1,5d"},
		{"retention.ms", "1h30", "1h30"},
		{"retention.ms", "", ""},
		{"retention.bytes", "1MiB/s", "1MiB/s"},
		{"log.cleaner.io.max.bytes.per.second", "1.7E308", "1.7E308"},
		{"ssl.key.password", "7d", "7d"},
	} {
		if got, err := Convert(tc[0], tc[1]); got != tc[2] || err != nil {
			t.Errorf("%s=%s: got %q, %v, want %q", tc[0], tc[1], got, err, tc[2])
		}
	}
}

func TestConvertRefuses(t *testing.T) {
	for _, tc := range [][3]string{
		{"retention.ms", "6M", "minutes or months"},
		{"retention.ms", "1y", "retention.ms=1y: y is not a unit of time"},
		{"retention.ms", "1GiB", "not a unit of time"},
		{"retention.bytes", "7d", "not a unit of size"},
		{"log.retention.hours", "90m", "not a whole number of hours"},
		{"retention.bytes", "9999999TiB", "64 bits"},
	} {
		if got, err := Convert(tc[0], tc[1]); err == nil || !strings.Contains(err.Error(), tc[2]) {
			t.Errorf("%s=%s: got %q, %v, want %q", tc[0], tc[1], got, err, tc[2])
		}
	}
}

func FuzzConvert(f *testing.F) {
	f.Add("1h30m")
	f.Add("0.5 GiB/s")
	f.Fuzz(func(t *testing.T, value string) {
		for _, key := range []string{"segment.ms", "producer_byte_rate"} {
			got, err := Convert(key, value)
			if _, invalid := strconv.ParseUint(got, 10, 63); err == nil && got != value && invalid != nil {
				t.Errorf("%s=%s became %q", key, value, got)
			}
		}
	})
}

func TestSizesAndDurationsMeanWhatSettingsMean(t *testing.T) {
	for _, text := range []string{"400KB", "2 MB", "1.3MiB", "50M", "1g", "500"} {
		setting, _ := Convert("producer_byte_rate", text)
		if rate, err := ParseRate(text + "/s"); err != nil || strconv.FormatInt(rate, 10) != setting {
			t.Errorf("%s is %s as a setting, and %d as a rate: %v", text, setting, rate, err)
		}
	}
	for _, text := range []string{"7d", "1h30m", "10 minutes", "1.5h", "250ms"} {
		setting, _ := Convert("retention.ms", text)
		if d, err := ParseDuration(text); err != nil || strconv.FormatInt(d.Milliseconds(), 10) != setting {
			t.Errorf("%s is %s as a setting, and %v as a duration: %v", text, setting, d, err)
		}
	}
	for _, text := range []string{"", "-1", "1,5MB", "7d", "0.5", "9999999TiB"} {
		if size, err := ParseSize(text); err == nil {
			t.Errorf("%q is accepted as %d bytes", text, size)
		}
	}
	for _, text := range []string{"", "7", "6M", "1GiB", "200000d"} {
		if d, err := ParseDuration(text); err == nil {
			t.Errorf("%q is accepted as %v", text, d)
		}
	}
}
