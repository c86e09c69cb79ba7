package integration_test

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const byTest = " by.principal=User:ANONYMOUS by.client=test by.address=127.0.0.1:"

// groupLog checks the lines about groups in the order in which they are written.
type groupLog struct {
	kafkatest.LogBuffer
	t       testing.TB
	checked int
}

// expect waits for one new line for each text, and fails if there are others.
func (l *groupLog) expect(texts ...string) {
	l.t.Helper()
	var lines []string
	pattern := regexp.MustCompile(`level=INFO msg="group .*`)
	waittest.For(l.t, func() bool {
		lines = pattern.FindAllString(l.String(), -1)[l.checked:]
		return len(lines) >= len(texts)
	})
	if l.checked += len(lines); !slices.EqualFunc(lines, texts, strings.Contains) {
		l.t.Errorf("logged:\n%s\nwant:\n%s", strings.Join(lines, "\n"), strings.Join(texts, "\n"))
	}
}

func startLogged(t testing.TB, fs vfs.FS) (*brokertest.Broker, *kafkatest.Client, *groupLog) {
	t.Helper()
	lines := &groupLog{t: t}
	conf := broker.Config{FS: fs, Logger: slog.New(slog.NewTextHandler(lines, nil))}
	b := brokertest.New(t, conf, t.TempDir(), kafkatest.QuickGroups("group.min.session.timeout.ms", "1")...).MustStart()
	c := b.Dial()
	c.FindCoordinator("g")
	c.AutoCreate("t")
	return b, c, lines
}

func TestRebalancesAreLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c, lines := startLogged(t, nil)
		id := c.Member("g").MemberID
		lines.expect(`"group rebalanced" group=g generation=1 reason="member ` + id + ` joined" members=1 ids=` + id)

		again := kafkatest.JoinRequest("g", id)
		again.Reason = new("new\ntopic" + strings.Repeat("!", 1000))
		c.Join(9, again)
		lines.expect(`generation=2 reason="member ` + id + ` rejoined (new\ntopic` + strings.Repeat("!", 246) + `)"`)

		kafkatest.Do[*kmsg.LeaveGroupResponse](c, 5, kafkatest.LeaveRequest("g", "unknown", id))
		lines.expect(`generation=3 reason="member ` + id + ` left" members=0`)

		silent := kafkatest.JoinRequest("g", "")
		silent.SessionTimeoutMillis = 1
		id = c.Join(3, silent).MemberID
		lines.expect("generation=4", `generation=5 reason="member `+id+` sent no heartbeat`)
	})
}

func TestRemovalsAreLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, lines := startLogged(t, nil)
		for _, topic := range []string{"t", "u", "v"} {
			c.AutoCreate(topic)
			c.CommitOffset("g", topic, 1)
		}
		offsets := &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: "u", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
		}}
		for range 2 { // the second changes nothing
			kafkatest.Do[*kmsg.OffsetDeleteResponse](c, 0, offsets)
		}
		lines.expect(`"group offsets deleted" group=g offsets=1 partitions=u-0` + byTest)

		b.DeleteTopic("v")
		lines.expect(`"group offsets deleted with their topic" group=g offsets=1 partitions=v-0`)

		for id, want := range map[string]string{"g": `"group offsets expired"`, "h": `"group expired"`} {
			short := kafkatest.OffsetCommitRequest(id, "u", 0, 2)
			short.RetentionTimeMillis = 0
			kafkatest.Do[*kmsg.OffsetCommitResponse](c, 3, short)
			b.Groups().Expire()
			lines.expect(want + " group=" + id + " offsets=1 partitions=u-0")
		}

		kafkatest.Do[*kmsg.DeleteGroupsResponse](c, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"g", "unknown"}})
		lines.expect(`"group deleted" group=g offsets=1 partitions=t-0` + byTest)
	})
}

func TestResetsAreLoggedAndCommitsAreNot(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, lines := startLogged(t, nil)
		for offset := range int64(20) {
			b.Dial().CommitOffset("standalone", "t", offset)
		}
		c.CommitOffset("standalone", "t", 3)
		lines.expect(`"group offsets reset" group=standalone offsets=1 partitions="t-0 from 19 to 3"` + byTest)

		j := c.Member("g")
		for _, offset := range []int64{9, 5} {
			r := kafkatest.OffsetCommitRequest("g", "t", 0, offset)
			r.Generation, r.MemberID = j.Generation, j.MemberID
			kafkatest.Do[*kmsg.OffsetCommitResponse](c, 8, r)
		}
		c.CommitOffset("g", "t", 0) // rejected, because the group has a member
		kafkatest.Do[*kmsg.LeaveGroupResponse](c, 5, kafkatest.LeaveRequest("g", j.MemberID))
		lines.expect("joined", "left")

		for offset := range int64(20) {
			c.CommitOffset("g", "t", 100+offset)
		}
		b.Dial().CommitOffset("g", "t", 500)
		lines.expect("t-0 from 5 to 100", "t-0 from 119 to 500")
	})
}

func TestFailedChangesAreNotLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		_, c, lines := startLogged(t, faults)
		c.CommitOffset("g", "t", 5)
		defer faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})()
		c.CommitOffset("g", "t", 0)
		kafkatest.Do[*kmsg.DeleteGroupsResponse](c, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
		lines.expect()
	})
}
