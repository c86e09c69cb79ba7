package config

import (
	"strings"
	"testing"
)

func TestValueWithUnit(t *testing.T) {
	for _, tc := range []struct{ key, value, want string }{
		{"log.segment.bytes", "1GB", "in bytes and takes no unit: write 1073741824 for 1 GiB;"},
		{"log.retention.bytes", "1.5 m", "write 1572864 for 1.5 MiB;"},
		{"log.retention.ms", "7d", "in milliseconds and takes no unit: write 604800000 for 7 days;"},
		{"log.retention.hours", "1w", "write 168 for 1 week;"},
		{"log.retention.hours", "90m", "in hours and takes no unit;"},
		{"log.retention.ms", "1h30m", "in milliseconds and takes no unit;"},
		{"log.retention.ms", "1GB", "in milliseconds and takes no unit;"},
		{"log.segment.bytes", "4GB", "4 GiB (4294967296) is out of range;"},
		{"num.partitions", "1k", "not a number of type INT; allowed"},
	} {
		_, _, err := NewServer(Layer{Values: map[string]string{tc.key: tc.value}})
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s=%s: got %v, want %q", tc.key, tc.value, err, tc.want)
		}
	}
	server, _, _ := NewServer()
	_, err := server.Topic(map[string]string{"retention.ms": "7d"})
	if err == nil || !strings.HasSuffix(err.Error(), "write 604800000 for 7 days") {
		t.Errorf("topic setting: got %v", err)
	}
}

func FuzzUnitHint(f *testing.F) {
	f.Add("7d")
	f.Add("0.5 GiB")
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"segment.ms", "segment.bytes"} {
			k := topicCatalog().byName[name]
			_, advice, ok := strings.Cut(k.unitHint(text), "write ")
			number, _, _ := strings.Cut(advice, " ")
			if _, _, problem := k.parse(number); ok && problem != "" {
				t.Errorf("%s=%s: the suggested %q is invalid: %s", name, text, number, problem)
			}
		}
	})
}
