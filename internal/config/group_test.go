package config

import (
	"math"
	"slices"
	"testing"
	"time"
)

func groupServer(t *testing.T, values map[string]string) (*Server, Report) {
	t.Helper()
	s, report, err := NewServer(Layer{Values: values})
	if err != nil {
		t.Fatal(err)
	}
	return s, report
}

func TestStoredGroupValuesAreClampedOrIgnored(t *testing.T) {
	s, _ := groupServer(t, nil)
	got := s.ShareGroup(map[string]string{
		"share.session.timeout.ms":          "1000",
		"share.record.lock.duration.ms":     "90000",
		"share.delivery.count.limit":        "many",
		"share.isolation.level":             "read_committed",
		"errors.deadletterqueue.topic.name": " dlq.jobs ",
	})
	want := ShareGroup{
		Membership:      Membership{45 * time.Second, 5 * time.Second, time.Second},
		ShareGroups:     ShareGroups{MaxSize: 200, MaxSessions: 2000, InitializeRetry: 30 * time.Second, DeadLetterPrefix: "dlq."},
		LockDuration:    time.Minute,
		DeliveryLimit:   5,
		MaxRecordLocks:  2000,
		ReadCommitted:   true,
		AllowRenew:      true,
		DeadLetterTopic: "dlq.jobs",
	}
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestOffsetReset(t *testing.T) {
	s, _ := groupServer(t, nil)
	for text, want := range map[string]OffsetReset{
		"latest":                              {Strategy: ResetLatest},
		"earliest":                            {Strategy: ResetEarliest},
		"by_duration:PT":                      {Strategy: ResetLatest},
		"by_duration:PT0S":                    {ResetByDuration, 0},
		"by_duration:p1dt2h3m4,5s":            {ResetByDuration, 26*time.Hour + 3*time.Minute + 4500*time.Millisecond},
		"by_duration:P999999999999999999999D": {ResetByDuration, math.MaxInt64},
	} {
		if got := s.ShareGroup(map[string]string{"share.auto.offset.reset": text}).Reset; got != want {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
}

// These values started a broker while their keys had no effect.
func TestGroupValuesThatKafkaRejectsWarn(t *testing.T) {
	s, report := groupServer(t, map[string]string{
		"group.consumer.session.timeout.ms": "3000",
		"group.consumer.assignors":          "com.example.Mine, org.apache.kafka.coordinator.group.assignor.RangeAssignor",
		migrationPolicy:                     "sideways",
		rebalanceProtocols:                  "CONSUMER",
		shareStateCodec:                     "9",
	})
	var warned []string
	for _, w := range report.Warnings {
		warned = append(warned, w.Key)
	}
	if want := []string{
		"group.consumer.session.timeout.ms", "group.consumer.heartbeat.interval.ms", migrationPolicy,
		"group.consumer.assignors", rebalanceProtocols, shareStateCodec,
	}; !slices.Equal(warned, want) {
		t.Errorf("warnings: %v", report.Warnings)
	}
	g := s.ConsumerGroup(nil)
	if g.SessionTimeout != 3*time.Second || g.HeartbeatInterval != time.Second || !g.Enabled || !g.Upgrade ||
		!g.Downgrade || !slices.Equal(g.Assignors, []string{"range"}) || s.ShareCoordinator.Codec != 0 {
		t.Errorf("in effect: %+v, codec %d", g, s.ShareCoordinator.Codec)
	}
}

func TestMigrationPolicy(t *testing.T) {
	for policy, want := range map[string][2]bool{
		"bidirectional": {true, true}, "Upgrade": {true, false}, "downgrade": {false, true}, "DISABLED": {false, false},
	} {
		s, report := groupServer(t, map[string]string{migrationPolicy: policy})
		if got := [2]bool{s.ConsumerGroups.Upgrade, s.ConsumerGroups.Downgrade}; got != want || len(report.Warnings) > 0 {
			t.Errorf("%s: upgrade and downgrade are %v; warnings: %v", policy, got, report.Warnings)
		}
	}
}
