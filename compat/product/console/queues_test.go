package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

func queues(t *testing.T, b *browser, broker *harness.Broker) {
	args := []string{"queue", "create", "mail", "--group", "senders", "-b", broker.Addr()}
	if code, output := harness.RunArgs(t, harness.Binary(t), args, time.Minute); code != 0 {
		t.Fatalf("gregor %q: %s", args, output)
	}
	letter := &kgo.Record{Topic: "dlq.mail", Value: []byte("welcome")}
	for name, value := range map[string]any{"topic": "mail", "partition": 0, "offset": 0, "group": "senders"} {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)})
	}
	produce(t, broker.Client(t), letter)

	b.follow("Queues")
	b.see("senders", "dlq.mail")
	b.audit("queues")
	b.follow("mail")
	b.see("kept until it is finished")
	b.audit("queue")
	b.submitTwice("Replay dead letters")
	b.see("Replayed 1 job.")
	jobs := broker.Client(t, kgo.ConsumeTopics("mail"), kgo.FetchIsolationLevel(kgo.ReadCommitted())).PollFetches(t.Context())
	check(t, jobs.Err())
	outside{t, broker}.want("the jobs", jobs.NumRecords(), "1")
}
