package config

import (
	"reflect"
	"testing"
	"time"
)

func TestStreamsGroupSettings(t *testing.T) {
	s, _, err := NewServer()
	if err != nil {
		t.Fatal(err)
	}
	group, enabled := s.StreamsGroup, s.StreamsEnabled
	if got := group(nil); !enabled || len(got.RackAwareTags) != 0 || got.WarmupReplicas != 2 {
		t.Errorf("the defaults are %+v, enabled: %v", got, enabled)
	}
	// Values that were stored under other limits are clamped.
	got := group(map[string]string{
		standbyReplicasKey: "9", warmupReplicasKey: "0",
		taskOffsetIntervalKey: "1", recoveryLagKey: "5000000000",
		streamsDelayKey: "soon", rackAwareTagsKey: "zone, rack",
		"streams.session.timeout.ms": "50000",
	})
	want := StreamsGroup{
		SessionTimeout: 50 * time.Second, HeartbeatInterval: 5 * time.Second, AssignmentInterval: time.Second,
		InitialRebalanceDelay: 3 * time.Second, TaskOffsetInterval: 15 * time.Second, MaxSize: 1<<31 - 1,
		StandbyReplicas: 2, AcceptableRecoveryLag: 5e9, RackAwareTags: []string{"zone", "rack"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
