package rules

import (
	"slices"
	"testing"

	"gregor/broker/config"
)

func TestSettingsThatAreMissingOrRefusedDeleteNothing(t *testing.T) {
	keys, refused := Settings(map[string]string{"delete.retention.ms": "-1", "segment.ms": "5000", "flush.ms": "1"})
	server, _, err := config.NewServer()
	if err != nil {
		t.Fatal(err)
	}
	got, err := server.Topic(keys)
	if err != nil || !slices.Equal(refused, []string{"delete.retention.ms"}) || keys["flush.ms"] != "" || got.SegmentMs != 5000 ||
		got.RetentionMs != -1 || got.CleanupPolicy != (config.CleanupPolicy{}) || got.DeleteRetentionMs < 1e12 {
		t.Errorf("keys %v, refused %v, %v", keys, refused, err)
	}
}
