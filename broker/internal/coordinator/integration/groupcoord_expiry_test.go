package integration_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// aging is a broker with the topics "t" and "u", whose wall clock the test moves. Offsets are kept for seven days.
type aging struct {
	*kafkatest.Client
	broker *brokertest.Broker
	days   atomic.Int64
	unset  bool // offsets.retention.minutes
}

func startAging(t testing.TB) *aging {
	a := new(aging)
	a.start(t, t.TempDir())
	a.CreateTopic("t", 4)
	a.CreateTopic("u", 1)
	return a
}

func (a *aging) start(t testing.TB, dir string) {
	now := func() time.Time { return time.Now().Add(time.Duration(a.days.Load()) * 24 * time.Hour) }
	settings := quickStreams()
	if !a.unset {
		settings = append(settings, "offsets.retention.minutes", "10080")
	}
	a.broker = brokertest.New(t, broker.Config{Now: now}, dir, settings...).MustStart()
	a.Client = a.broker.Dial()
	a.FindCoordinator("g")
	a.broker.AwaitCoordinators()
}

func (a *aging) restart() {
	a.broker.Kill()
	a.start(a.T, a.broker.DataDir())
}

// check runs the expiry on a day, and waits for its tombstones.
func (a *aging) check(day int64) {
	a.T.Helper()
	a.days.Store(day)
	// An offset that is due at once shows that the broker trusts its clock, and that the expiry has run.
	probe := kafkatest.OffsetCommitRequest("probe", "u", 0, 0)
	probe.RetentionTimeMillis = 0
	resp := kafkatest.Do[*kmsg.OffsetCommitResponse](a.Client, 3, probe)
	kafkatest.WantCode(a.T, "probe", resp.Topics[0].Partitions[0].ErrorCode, nil)
	waittest.For(a.T, func() bool {
		a.broker.Groups().Expire()
		return a.FetchOffset("probe", "u").Offset == -1
	})
	// Writes complete in order, so this one ends after all tombstones.
	kafkatest.WantCode(a.T, "barrier", a.CommitOffset("barrier", "u", 0), nil)
}

// wantOn checks the offset of group "g" in partition 0 of a topic, after the expiry has run on a day.
func (a *aging) wantOn(day int64, topic string, want int64) {
	a.T.Helper()
	a.check(day)
	if got := a.FetchOffset("g", topic).Offset; got != want {
		a.T.Fatalf("on day %d the offset in %s is %d, want %d", day, topic, got, want)
	}
}

// joinAs adds a member that reads "t" to group "g".
func (a *aging) joinAs(protocol string) (leave func() int16) {
	switch protocol {
	case "consumer":
		return newConsumer(a.Client, "one").await(4).leave
	case "streams":
		thread := newThread(a.Client, "one")
		settleThreads(thread)
		return thread.leave
	}
	request := kafkatest.LeaveRequest("g", a.Member("g").MemberID)
	return func() int16 { return kafkatest.Do[*kmsg.LeaveGroupResponse](a.Client, 4, request).ErrorCode }
}

func TestRetentionStartsWhenTheGroupBecomesEmpty(t *testing.T) {
	events := map[string]func(*aging){
		"nothing": func(*aging) {},
		"restart": (*aging).restart,
		"move":    func(a *aging) { reload(a.broker) },
		"compaction": func(a *aging) {
			brokertest.Must(a.T, a.broker.Groups().Shards()[0].Compact(a.T.Context()))
			a.restart()
		},
	}
	for _, protocol := range []string{"classic", "consumer", "streams"} {
		for name, event := range events {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				brokertest.Run(t, func(t testing.TB) {
					a := startAging(t)
					a.CommitOffset("g", "t", 1)
					leave := a.joinAs(protocol)
					a.days.Store(10)
					kafkatest.WantCode(t, "leaving", leave(), nil)
					for _, day := range []int64{10, 13, 16} {
						a.days.Store(day)
						event(a)
						a.wantOn(day, "t", 1)
					}
					event(a)
					a.wantOn(18, "t", -1)
					wantGroups(a.Client, "barrier classic Empty")
				})
			})
		}
	}
}

// A classic consumer first asks for a member id. That converts an empty group, and the consumer may never come back.
func TestRetentionOutlastsAConversion(t *testing.T) {
	for _, protocol := range []string{"consumer", "streams"} {
		t.Run(protocol, func(t *testing.T) {
			brokertest.Run(t, func(t testing.TB) {
				a := startAging(t)
				a.CommitOffset("g", "t", 1)
				leave := a.joinAs(protocol)
				a.days.Store(10)
				leave()
				joined := kafkatest.Do[*kmsg.JoinGroupResponse](a.Client, 9, kafkatest.JoinRequest("g", ""))
				kafkatest.WantCode(t, "joining", joined.ErrorCode, kerr.MemberIDRequired)
				a.wantOn(10, "t", 1)
				a.restart()
				a.wantOn(16, "t", 1)
				a.wantOn(18, "t", -1)
			})
		})
	}
}

// Such commits come from a reset, or from a consumer that assigns partitions to itself.
func TestCommitsOfOutsidersKeepTheirTopic(t *testing.T) {
	for _, protocol := range []string{"none", "classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			brokertest.Run(t, func(t testing.TB) {
				a := startAging(t)
				a.CommitOffset("g", "t", 1)
				a.CommitOffset("g", "u", 1)
				if protocol != "none" {
					a.joinAs(protocol)()
				}
				a.days.Store(6)
				kafkatest.Do[*kmsg.OffsetCommitResponse](a.Client, 9, kafkatest.OffsetCommitRequest("g", "t", 1, 5))
				a.restart()
				a.wantOn(12, "t", 1)
				a.wantOn(12, "u", -1)
				a.wantOn(14, "t", -1)
			})
		})
	}
}

func TestSubscriberRestartsWhileOtherMembersStay(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAging(t)
		a.CommitOffset("g", "t", 1)
		other := newConsumer(a.Client, "other")
		other.topics = []string{"u"}
		other.await(1)
		leave := a.joinAs("consumer")
		a.wantOn(10, "t", 1)
		leave()
		a.wantOn(16, "t", 1)
		a.wantOn(18, "t", -1)
	})
}

func TestOffsetsThatATopicWaitsForDoNotExpire(t *testing.T) {
	for _, protocol := range []string{"none", "classic", "consumer", "streams"} {
		t.Run(protocol, func(t *testing.T) {
			brokertest.Run(t, func(t testing.TB) {
				a := startAging(t)
				a.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("gregor.retention.groups", "g,h"))
				a.MustAlter(kmsg.ConfigResourceTypeTopic, "u", kafkatest.Set("gregor.retention.groups", "h"))
				a.CommitOffset("g", "t", 1)
				a.CommitOffset("g", "u", 1)
				if protocol != "none" {
					a.joinAs(protocol)()
				}
				a.wantOn(8, "t", 1)
				a.wantOn(8, "u", -1)
				a.restart()
				a.wantOn(100, "t", 1)
				a.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("gregor.retention.groups", "h"))
				a.wantOn(100, "t", -1)
			})
		})
	}
}

func TestNamedGroupKeepsItsOffsetsByDefault(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const generated = "console-consumer-1"
		a := &aging{unset: true}
		a.start(t, t.TempDir())
		a.CreateTopic("t", 4)
		a.CreateTopic("u", 1)
		for _, id := range []string{"g", generated} {
			kafkatest.WantCode(t, "commit", a.CommitOffset(id, "t", 1), nil)
		}
		a.check(8)
		waittest.Until(t, func() error { return waittest.Equal(a.FetchOffset(generated, "t").Offset, -1) })
		a.wantOn(8, "t", 1)
		a.restart()
		a.wantOn(400, "t", 1)
	})
}
