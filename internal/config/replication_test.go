package config

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestReplicationDefaultsAreKafkas(t *testing.T) {
	want := Replication{
		LagTimeMax: 30 * time.Second, FetchWaitMax: 500 * time.Millisecond, FetchBackoff: time.Second,
		SocketTimeout: 30 * time.Second, FetchMinBytes: 1, FetchMaxBytes: 1 << 20, FetchResponseMaxBytes: 10 << 20,
		Fetchers: 1, LeaderThrottledRate: math.MaxInt64, FollowerThrottledRate: math.MaxInt64,
		QuotaWindows: 11, QuotaWindow: time.Second,
		AutoLeaderRebalance: true, ImbalanceCheckInterval: 5 * time.Minute, ImbalancePercentage: 10,
		ControlledShutdown: true, ControlledShutdownRetries: 3, ControlledShutdownBackoff: 5 * time.Second,
		HeartbeatTimeout: time.Second,
	}
	if got := fromValidFile(t, "").Replication; got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestReplicationValuesThatCannotWorkAreRaised(t *testing.T) {
	r := fromValidFile(t, `replica.fetch.wait.max.ms=-1
replica.socket.timeout.ms=-1
replica.fetch.min.bytes=-1
controlled.shutdown.max.retries=-1
controlled.shutdown.retry.backoff.ms=-9223372036854775807
leader.imbalance.check.interval.seconds=9223372036854775807`).Replication
	if r.FetchWaitMax != 0 || r.SocketTimeout != time.Second || r.FetchMinBytes != 0 ||
		r.ControlledShutdownRetries != 0 || r.ControlledShutdownBackoff != 0 || r.ImbalanceCheckInterval < time.Hour {
		t.Errorf("%+v", r)
	}
}

func TestReplicaSelector(t *testing.T) {
	for class, rackAware := range map[string]bool{rackAwareSelector: true, "com.example.Nearest": false} {
		s, report, err := NewServer(Layer{Values: map[string]string{replicaSelector: class}})
		if err != nil || s.Replication.RackAwareFetch != rackAware {
			t.Fatalf("%s: rack aware %v, error %v", class, s.Replication.RackAwareFetch, err)
		}
		warned := len(report.Warnings) == 1 && strings.Contains(report.Warnings[0].Text, "set it to "+rackAwareSelector)
		if warned == rackAware {
			t.Errorf("%s: warnings %v", class, report.Warnings)
		}
	}
}

func TestThrottles(t *testing.T) {
	s, _, err := NewServer(Layer{Source: SourceDynamicBroker, Values: map[string]string{
		"leader.replication.throttled.rate": "1000", "follower.replication.throttled.rate": "0"}})
	if r := s.Replication; err != nil || r.LeaderThrottledRate != 1000 || r.FollowerThrottledRate != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	topic, err := s.Topic(map[string]string{
		"leader.replication.throttled.replicas":   "0:1, 2:3,4294967296:7",
		"follower.replication.throttled.replicas": "*"})
	if err != nil {
		t.Fatal(err)
	}
	for replica, want := range map[replicaID]bool{{0, 1}: true, {2, 3}: true, {0, 3}: false, {1, 0}: false, {0, 7}: false} {
		if got := topic.LeaderThrottled.Has(replica.partition, replica.broker); got != want {
			t.Errorf("%v is throttled: %v", replica, got)
		}
	}
	if !topic.FollowerThrottled.Has(9, 9) || s.Defaults.FollowerThrottled.Has(9, 9) {
		t.Error("* must have every replica, and the default none")
	}
}
