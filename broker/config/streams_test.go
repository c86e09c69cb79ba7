package config

import (
	"reflect"
	"testing"
	"time"

	"gregor/broker/internal/core/streamsconfig"
)

func TestStreamsGroupSettings(t *testing.T) {
	s, _, err := NewServer()
	if err != nil {
		t.Fatal(err)
	}
	conf := streamsconfig.Of(s)
	if got := conf.Group(nil); !conf.Enabled || len(got.RackAwareTags) != 0 || got.WarmupReplicas != 2 {
		t.Errorf("the defaults are %+v, enabled: %v", got, conf.Enabled)
	}
	// Values that were stored under other limits are clamped.
	got := conf.Group(map[string]string{
		standbyReplicas: "9", warmupReplicas: "0", taskOffsetInterval: "1", recoveryLag: "5000000000",
		streamsDelay: "soon", rackAwareTags: "zone, rack", "streams.session.timeout.ms": "50000",
	})
	want := streamsconfig.Group{
		SessionTimeout: 50 * time.Second, HeartbeatInterval: 5 * time.Second, AssignmentInterval: time.Second,
		InitialRebalanceDelay: 3 * time.Second, TaskOffsetInterval: 15 * time.Second, MaxSize: 1<<31 - 1,
		StandbyReplicas: 2, AcceptableRecoveryLag: 5e9, RackAwareTags: []string{"zone", "rack"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
