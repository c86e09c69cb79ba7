package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// absences is a cluster in which broker 0 coordinates all groups and broker 1 has the only replica of each topic.
// Offsets are kept for seven days, on a clock that the test moves.
type absences struct {
	*kafkatest.Client // of the coordinator
	cluster           *brokertest.Cluster
	clock             *clock
}

func startAbsences(t testing.TB) absences {
	return startAbsencesWith(t, "offsets.retention.minutes", "10080")
}

func startAbsencesWith(t testing.TB, settings ...string) absences {
	a := absences{clock: newClock()}
	a.cluster = brokertest.NewCluster(t, 2, quick(append(settings, "log.retention.ms", "-1")...)...).OnZooKeeper()
	for i := range a.cluster.Configs {
		a.cluster.Configs[i] = broker.Config{Now: a.clock.now}
	}
	a.cluster.StartAll()
	a.cluster.CreateTopic("__consumer_offsets", []int32{0})
	a.Client = a.cluster.Brokers[0].Dial()
	return a
}

// topic creates a topic with three records.
func (a absences) topic(name string, config ...string) {
	a.cluster.CreateTopic(name, []int32{1}, config...)
	r, producer := kafkatest.NewRecord("k", "v", a.clock.now().UnixMilli()), a.cluster.Brokers[1].Dial()
	records := kafkatest.Batch(a.T, batch.None, r, r, r)
	waittest.For(a.T, func() bool { return producer.Produce(name, 0, records).ErrorCode == 0 })
}

func (a absences) commit(group, topic string, offset int64) {
	waittest.For(a.T, func() bool { return a.CommitOffset(group, topic, offset) == 0 })
}

func (a absences) setDay(day int) { a.clock.elapsed.Store(int64(day) * int64(24*time.Hour)) }

// awaitDay is setDay, and waits until the coordinator trusts the jump of its clock.
func (a absences) awaitDay(day int) {
	a.setDay(day)
	c := brokertest.Part[*clustertime.Clock](a.cluster.Brokers[0])
	waittest.For(a.T, func() bool { return !c.Earliest().Before(a.clock.now().Add(-time.Hour)) })
}

func (a absences) waitFor(topic, groups string) {
	a.cluster.Controller().Dial().MustAlter(kmsg.ConfigResourceTypeTopic, topic,
		kafkatest.Set("gregor.retention.groups", groups))
}

// want checks until the coordinator reports the wanted kinds and groups.
func (a absences) want(want ...string) (found []problem.Problem) {
	a.T.Helper()
	waittest.Until(a.T, func() error {
		leader := a.cluster.Brokers[1]
		brokertest.Part[*maintenance.Manager](leader).CheckRetention()
		for _, b := range []*brokertest.Broker{leader, a.cluster.Brokers[0]} {
			w := brokertest.Part[*unfinished.Watcher](b)
			if _, err := w.Check(a.T.Context()); err != nil {
				return err
			}
			found = w.Problems()
		}
		var got []string
		for _, p := range found {
			got = append(got, p.Kind.Name+" "+p.Subject.Name)
		}
		return waittest.Equal(strings.Join(got, ", "), strings.Join(want, ", "))
	})
	return found
}

func TestHealthWarnsBeforeOffsetsExpire(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsences(t)
		a.topic("t")
		a.topic("compacted", "cleanup.policy", "compact")
		for _, group := range []string{"deleted", "kept", "started"} {
			a.commit(group, "t", 1)
		}
		a.commit("table", "compacted", 0)
		a.setDay(5)
		a.want()
		a.setDay(6)
		found := a.want("offsets_expiring deleted", "offsets_expiring kept", "offsets_expiring started",
			"offsets_expiring table")
		when := a.clock.start.Add(7 * 24 * time.Hour).UTC().Format("2006-01-02 15:04 UTC")
		if p := found[0]; !strings.Contains(p.Cause, "2 records") || !strings.Contains(p.Cause, when) || p.Detail != "2 in t" {
			t.Errorf("the problem is %q, want 2 records in t and the time %s", p, when)
		}

		// Each group follows another part of the advice.
		kafkatest.Do[*kmsg.DeleteGroupsResponse](a.Client, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"deleted"}})
		a.waitFor("t", "kept")
		a.commit("started", "t", 2)
		a.want("offsets_expiring table")
		a.setDay(8)
		waittest.For(t, func() bool {
			a.cluster.Brokers[0].Groups().Expire()
			return a.FetchOffset("table", "compacted").Offset == -1
		})
		a.want()
		for group, want := range map[string]int64{"kept": 1, "started": 2} {
			if got := a.FetchOffset(group, "t").Offset; got != want {
				t.Errorf("group %s has offset %d, want %d", group, got, want)
			}
		}
	})
}

func TestOffsetsThatExpireWithoutAWarning(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsences(t)
		for _, topic := range []string{"t", "deleted", "trimmed"} {
			a.topic(topic)
		}
		a.commit("witness", "t", 0)
		a.commit("caught-up", "t", 3)
		a.commit("console-consumer-1", "t", 0)
		a.commit("of-deleted", "deleted", 0)
		kafkatest.Do[*kmsg.DeleteTopicsResponse](a.cluster.Controller().Dial(), 5, kafkatest.DeleteTopicsRequest("deleted"))
		a.commit("of-trimmed", "trimmed", 0)
		leader := a.cluster.Brokers[1].Dial()
		kafkatest.Do[*kmsg.DeleteRecordsResponse](leader, 2, kafkatest.DeleteRecordsRequest("trimmed", 0, 3))
		a.commit("running", "t", 0)
		a.Member("running")
		a.commit("restarting", "t", 0)
		member := a.Member("restarting").MemberID

		a.cluster.CreateTopic("__transaction_state", []int32{1})
		a.topic("aborted")
		a.commit("of-aborted", "aborted", 3)
		p := leader.InitTxn("txn", false)
		kafkatest.WantCode(t, "adding", p.AddPartitions("aborted", 0), nil)
		kafkatest.WantCode(t, "writing", p.Write(9, "aborted", 0, "v"), nil)
		kafkatest.WantCode(t, "aborting", p.End(false), nil)
		waittest.For(t, func() bool { return a.cluster.Brokers[1].LastStable("aborted", 0) == 5 })

		a.setDay(6)
		a.want("offsets_expiring witness")
		kafkatest.Do[*kmsg.LeaveGroupResponse](a.Client, 4, kafkatest.LeaveRequest("restarting", member))
		a.want("offsets_expiring witness")
	})
}

func TestDormantGroupsMakeRoom(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsencesWith(t)
		groups := a.cluster.Brokers[0].Groups()
		a.topic("t")
		for day, id := range []string{"oldest", "older", "caught-up"} {
			a.awaitDay(day)
			a.commit(id, "t", int64(day+1))
		}
		wantKept := func(want string) {
			t.Helper()
			waittest.Until(t, func() error {
				groups.Expire()
				var kept []string
				for _, id := range []string{"oldest", "older", "caught-up"} {
					if a.FetchOffset(id, "t").Offset >= 0 {
						kept = append(kept, id)
					}
				}
				return waittest.Equal(strings.Join(kept, " "), want)
			})
		}
		a.awaitDay(6)
		a.want()
		a.awaitDay(20)
		groups.LimitDormant(2)
		wantKept("oldest older")
		a.want()

		groups.LimitDormant(1)
		wantKept("oldest older")
		a.want("offsets_expiring oldest")
		groups.LimitDormant(2)
		wantKept("oldest older")
		a.want()

		groups.LimitDormant(1)
		wantKept("oldest older")
		a.setDay(22)
		wantKept("older")
		a.want()
	})
}

func TestDormantGroupIsQuietWhenItsRecordsExpire(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsencesWith(t)
		a.topic("t")
		a.commit("dormant", "t", 0)
		a.awaitDay(9)
		a.commit("witness", "t", 0)
		expire(a.cluster.Controller().Dial(), a.cluster.Brokers[1], "t", "retention.bytes")
		a.want("unread_deleted witness")
	})
}

func TestManyExpiringGroupsAreCounted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsences(t)
		a.topic("t")
		var want []string
		for i := range 50 {
			a.commit(fmt.Sprintf("g%02d", i), "t", 0)
			want = append(want, fmt.Sprintf("offsets_expiring g%02d", i))
		}
		a.setDay(6)
		found := a.want(append(want[:20], "offsets_expiring ")...)
		if last := found[20]; !strings.Contains(last.Cause, "30 other groups") || !last.OfApplication() {
			t.Errorf("the last problem is %q", last)
		}
	})
}

func TestHealthNamesAnAbsentGroupThatHoldsRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		a := startAbsences(t)
		a.topic("t", "retention.ms", "60000", "gregor.retention.groups", "caught-up,retired,started")
		a.topic("unlimited", "gregor.retention.groups", "other")
		a.commit("caught-up", "t", 3)
		a.commit("retired", "t", 1)
		a.commit("started", "t", 1)
		a.commit("other", "unlimited", 1)
		a.setDay(6)
		a.want()
		a.setDay(8)
		a.want("group_holds_records retired", "group_holds_records started")

		a.commit("started", "t", 3)
		a.want("group_holds_records retired")
		a.waitFor("t", "caught-up,started")
		leader := a.cluster.Brokers[1]
		waittest.For(t, func() bool {
			a.cluster.Brokers[0].Groups().Expire()
			brokertest.Part[*maintenance.Manager](leader).CheckRetention()
			return leader.Partition("t", 0).Log.StartOffset() == 3 && a.FetchOffset("retired", "t").Offset == -1
		})
		a.want()
	})
}
