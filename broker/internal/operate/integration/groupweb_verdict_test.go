package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

// verdicts returns the groups of a list as "id=verdict".
func (f groupPages) verdicts(query string) func() string {
	return func() string {
		var rows []string
		for l := f.listing(query); ; l = f.listing(query + "&after=" + l.Next) {
			for _, g := range l.Items {
				rows = append(rows, g.ID+"="+g.Verdict)
			}
			if l.Next == "" {
				return strings.Join(rows, " ")
			}
		}
	}
}

func TestVerdictsInListsAndWarnings(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(), webtest.Settings(quick()...)...).MustStart()
	f := prepare(webtest.For(b), b.Dial())
	leave := func(group string) {
		kafkatest.Do[*kmsg.LeaveGroupResponse](f.kafka, 5, kafkatest.LeaveRequest(group, f.join(group, "t")))
	}
	f.commit("finished", "t", 10, 4)
	leave("finished")
	f.commit("left", "t", 2, 4)
	leave("left")
	for offset := range int64(4) {
		f.commit("stuck", "t", offset, 4)
	}
	join := kafkatest.JoinRequest("stuck", "")
	join.SessionTimeoutMillis = int32((10 * time.Minute).Milliseconds())
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0}}},
	}
	sync := kafkatest.SyncRequest(f.kafka.Join(9, join), "stuck", string(assignment.AppendTo(nil)))
	f.ok(kafkatest.Do[*kmsg.SyncGroupResponse](f.kafka, 5, sync).ErrorCode)
	f.kafka.CreateTopic("busy", 1)
	for offset := range int64(7) {
		f.write("busy", 0, 3)
		f.commit("slow", "busy", offset)
		awaitArrivals(b, "stuck", "slow")
		if offset < 6 {
			clock.elapsed.Add(int64(time.Minute))
		}
	}
	f.commit("well", "t", 10, 4)

	f.await(f.verdicts("limit=2"), "finished=idle left=gone slow=slow stuck=stuck well=healthy")
	f.await(f.verdicts("verdict=slow,stuck,gone&sort=-lag&limit=1"), "slow=slow left=gone stuck=stuck")
	f.await(f.verdicts("verdict=slow,stuck&state=stable&q=S"), "stuck=stuck")
	f.await(func() string { return kinds(stats(f.Client)) }, "group_stuck group_slow group_inactive")
	shows := func(path, text string) (body string) {
		t.Helper()
		waittest.For(t, func() bool {
			body = f.Get(path).Want(200).Body
			return strings.Contains(body, text)
		})
		return body
	}
	if list := shows("/groups?verdict=stuck", `"badge bad">not advancing<`); strings.Contains(list, "badge ok") {
		t.Errorf("a stuck group is green:\n%s", list)
	}

	const record = "/topics/t?partition=0&offset=3&limit=1"
	page := shows("/groups/stuck", strings.ReplaceAll(record, "&", "&amp;")+`">Show the record`)
	if skip := `/groups/stuck/reset?to=offset&amp;topics=t%3A0&amp;value=4">Skip it`; !strings.Contains(page, skip) {
		t.Errorf("the page lacks %s:\n%s", skip, page)
	}
	for _, sentence := range []string{"has stayed at 3", "joined"} {
		if n := strings.Count(page, sentence); n != 1 {
			t.Errorf("the page says %q %d times:\n%s", sentence, n, page)
		}
	}
	f.Get(record).Want(200)
}
