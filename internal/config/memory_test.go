package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDefaultsFitTheMemoryLimit(t *testing.T) {
	const small = memoryLimit + "=268435456"
	for settings, want := range map[string]string{
		"":                                     "0 100 128 10 134217728",
		memoryLimit + "=8589934592":            "0 100 128 10 134217728",
		small + " queued.max.request.bytes=-1": "16 100 16 4 16777216",
		small + " socket.request.max.bytes=104857600":                "16 100 16 4 16777216",
		small + " log.cleaner.dedupe.buffer.size=67108864":           "16 100 64 4 16777216",
		small + " log.cleaner.threads=20 message.max.bytes=31457280": "16 100 40 4 16777216",
	} {
		layer, _ := Settings("test", strings.Fields(settings))
		s, report, err := NewServer(layer)
		if err != nil || len(report.Warnings) > 0 {
			t.Fatal(settings, err, report.Warnings)
		}
		got := fmt.Sprint(s.QueuedMaxRequestBytes>>20, s.SocketRequestMaxBytes>>20, s.Cleaner.DedupeBytes>>20,
			s.Replication.FetchResponseMaxBytes>>20, " ", s.Lookup("", "", "gregor.http.memory.bytes").Value)
		if got != want {
			t.Errorf("%v: got %s, want %s", settings, got, want)
		}
	}
}
