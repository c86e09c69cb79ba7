package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestFirstQuestionGetsTheRates(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.New(t, broker.Config{}, t.TempDir(), kafkatest.QuickGroups()...).MustStart()
		c := b.Dial()
		c.CreateTopic("t", 1)
		c.FindCoordinator("g")
		b.AwaitCoordinators()
		// The health check first looks after 15 seconds, so until then only the regular samples can tell the rates.
		for offset := range int64(14) {
			time.Sleep(time.Second)
			for range 4 {
				produceTo(c, "t", 0)
			}
			commitAsReader(c, "g", "t", offset)
		}
		e, err := groupexplain.Explain(t.Context(), callerOn(b, "admin"), "g")
		if err != nil || e.Verdict != groupexplain.Behind || !strings.Contains(e.Summary[0], "so its lag has grown") {
			t.Errorf("got %q, %v", e.Summary, err)
		}
	})
}

func TestResetIsNotTheConsumersCommit(t *testing.T) {
	clock, dir := newClock(), t.TempDir()
	start := func() *brokertest.Broker {
		return brokertest.New(t, broker.Config{Now: clock.now}, dir, kafkatest.QuickGroups()...).MustStart()
	}
	f := start()
	c := f.Dial()
	c.CreateTopic("t", 1)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	for offset := range int64(4) {
		kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", offset), nil)
	}
	kafkatest.Do[*kmsg.LeaveGroupResponse](c, 5, kafkatest.LeaveRequest("g", c.Member("g").MemberID))
	clock.elapsed.Add(int64(4 * time.Minute))
	kafkatest.WantCode(t, "reset", c.CommitOffset("g", "t", 4), nil)

	check := func(when string) {
		var got groupcoord.Commit
		err := brokertest.Part[*groupcoord.Coordinator](f).View("g", func(v groupcoord.View) {
			for _, commit := range v.Commits {
				got = commit
			}
		})
		if err != nil || !got.WasReset || got.Rhythm.Patience() != 2*time.Minute {
			t.Errorf("%s: the next stall may last %v: %+v, %v", when, got.Rhythm.Patience(), got, err)
		}
	}
	check("after the reset")
	f.Stop()
	f = start()
	f.AwaitCoordinators()
	check("after a restart")
}

// librdkafka leaves the leader epoch out of an explicit commit, and has it in an automatic one.
func TestCommitsWithAndWithoutAnEpochAreNoResets(t *testing.T) {
	clock := newClock()
	b := brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(), kafkatest.QuickGroups()...).MustStart()
	c := b.Dial()
	c.CreateTopic("t", 1)
	c.FindCoordinator("g")
	b.AwaitCoordinators()
	for i := range int64(4) {
		clock.elapsed.Add(int64(time.Second))
		commitAsReader(c, "g", "t", 2*i)
		clock.elapsed.Add(int64(time.Second))
		kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", 2*i+1), nil)
	}
	var got groupcoord.Commit
	err := brokertest.Part[*groupcoord.Coordinator](b).View("g", func(v groupcoord.View) {
		for _, commit := range v.Commits {
			got = commit
		}
	})
	if err != nil || got.WasReset || !got.Rhythm.Known() {
		t.Errorf("got %+v, %v", got, err)
	}
}
