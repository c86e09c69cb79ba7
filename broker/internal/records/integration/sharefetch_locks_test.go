package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

func version1(r *kmsg.ShareFetchRequest) { r.Version = 1 }

func TestQueueKeepsToTheLimitOfAClientThatCannotAskForThat(t *testing.T) {
	j := startJobs(t)
	j.write("a b c", "d e f", "g h i")
	j.worker("plain group").wantFetch("0-2/1", version1, atMost(2))

	j.admin.CreateTopic("dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true")
	j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
	j.worker("can ask").wantFetch("3-5/1", atMost(2))
	j.worker("cannot ask").wantFetch("6-7/1", version1, atMost(2))
	j.worker("next").wantFetch("8-8/1", version1, atMost(2))
}

func TestHealthNamesLocksThatKeepExpiring(t *testing.T) {
	j := startJobs(t, "group.share.min.record.lock.duration.ms", "1000", "group.share.record.lock.duration.ms", "1000")
	j.write("a b c")
	j.admin.FindCoordinator(group)
	j.AwaitCoordinators()
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID, join.SubscribedTopicNames = group, "a", []string{"other"}
	kafkatest.WantCode(t, "joining", kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](j.admin, 1, join).ErrorCode, nil)
	j.worker("a").wantFetch("0-2/1")
	j.worker("b").wantFetch("0-2/2")

	watcher := brokertest.Part[*unfinished.Watcher](j.Broker)
	waittest.For(t, func() bool {
		_, err := watcher.Check(t.Context())
		return err == nil && len(watcher.Problems()) > 0
	})
	p := watcher.Problems()[0]
	if p.Kind != problem.QueueLocksExpire || p.Subject != problem.Group(group) ||
		!strings.Contains(p.Cause, "6 locks of 1 s") || p.Detail != "6 in jobs, up to 3 at once" {
		t.Errorf("got %+v", p)
	}
}
