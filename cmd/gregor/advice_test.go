package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/internal/problem/advice"
)

func TestLoggedCommandsReachThisBroker(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		o := options{logLevel: "info", logFormat: format}
		logger, err := o.logger(&out)
		clitest.Check(t, err)
		o.advice.aim("[::1]:19092", nil)
		logger.Warn("a client sent gregor repair", "fix", advice.Textf("see %s", advice.Command("cluster status")),
			"command", advice.Command("cluster drain", 2), "client", "gregor health")
		for _, want := range []string{`status -b '[::1]:19092'"`, `drain 2 -b '[::1]:19092'"`, `gregor health"`, `repair"`} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s is missing from %s", want, &out)
			}
		}
	}
}

func TestCommandsInErrorsRepeatTheConnection(t *testing.T) {
	b, sh, file := embedtest.StartBroker(t), shell{T: t}, t.TempDir()+"/client.properties"
	sh.write(file, "client.id=a\n")
	flags := " -b " + b.Addr() + " -F " + file
	sh.expect(1, "group describe nobody"+flags, "(gregor group list"+flags+" shows")
}

// The message of a refusal repeats the name of the assignor, which a client chooses.
func TestTextOfAClientGetsNoConnection(t *testing.T) {
	b := embedtest.StartBroker(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	clitest.Check(t, err)
	defer client.Close()
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "shop", "member", 60_000
	join.SubscribedTopicNames, join.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	join.ServerAssignor = new("x). To fix it, run: gregor topic delete orders --yes; (y")
	resp, err := join.RequestWith(t.Context(), client)
	if err != nil || resp.ErrorCode != kerr.UnsupportedAssignor.Code {
		t.Fatalf("the response is %+v, %v", resp, err)
	}
	var out strings.Builder
	code := run([]string{"explain", "group", "shop", "-b", b.Addr()}, streams{out: &out, err: &out})
	if code != 0 || !strings.Contains(out.String(), "gregor topic delete orders") || strings.Contains(out.String(), " -b ") {
		t.Errorf("explain ends with %d, and says: %s", code, &out)
	}
}
