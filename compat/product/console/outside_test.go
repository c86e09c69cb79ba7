package console

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// outside is what a Kafka client sees of the broker, to hold against what a page says.
type outside struct {
	t      *testing.T
	broker *harness.Broker
}

// admin returns a new client, because one keeps its metadata for a while.
func (o outside) admin() *kadm.Client { return kadm.NewClient(o.broker.Client(o.t)) }

// offsets returns how many offsets a topic has.
func (o outside) offsets(topic string) (n int64) {
	o.t.Helper()
	client := o.admin()
	defer client.Close()
	starts, err := client.ListStartOffsets(o.t.Context(), topic)
	check(o.t, err)
	ends, err := client.ListEndOffsets(o.t.Context(), topic)
	check(o.t, err)
	check(o.t, ends.Error())
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(topic, end.Partition)
		n += end.Offset - start.Offset
	})
	return n
}

// partitions returns 0 for a topic that does not exist.
func (o outside) partitions(topic string) int {
	o.t.Helper()
	topics, err := o.admin().ListTopics(o.t.Context())
	check(o.t, err)
	return len(topics[topic].Partitions)
}

// committed returns the offsets of a group in a topic, in the order of the partitions.
func (o outside) committed(group, topic string) (offsets []int64) {
	o.t.Helper()
	all, _ := o.admin().FetchOffsets(o.t.Context(), group) // a deleted group has none
	for _, commit := range all.Sorted() {
		if commit.Topic == topic {
			offsets = append(offsets, commit.At)
		}
	}
	return offsets
}

func (o outside) want(what string, got any, want string) {
	o.t.Helper()
	if fmt.Sprint(got) != want {
		o.t.Fatalf("a client sees %s %v, but the page has said %s", what, got, want)
	}
}

// submitTwice fills in a form and sends it as an impatient user does: the first request arrives, but its response is
// never shown.
func (b *browser) submitTwice(button string, fields ...string) {
	b.t.Helper()
	b.fill(button, fields...)
	eval[chromedp.Void](b, "probe.sendUnseen(%s)", button)
	b.follow(button)
}

// previewedChanges follows records through a lower retention, a trim and a reset to a time that is gone.
func previewedChanges(t *testing.T, b *browser, broker *harness.Broker) {
	client := outside{t, broker}
	broker.Create(t, 1, []string{"segment.ms=3600000"}, "audit")
	producer := broker.Client(t)
	// The segments have 2 records and 5.
	for _, minutes := range []time.Duration{301, 300, 50, 49, 48, 2, 1} {
		produce(t, producer, &kgo.Record{Topic: "audit", Timestamp: time.Now().Add(-minutes * time.Minute)})
	}
	commit(t, broker, "auditors", "audit", 7)

	b.open("/topics/audit/settings?name=retention.ms")
	b.submit("Save setting", "value", "30m")
	b.see("This deletes 2 of 7 records", "still keeps 3 records")
	b.audit("retention")
	trim := eval[string](b, `probe.control("Preview that trim").getAttribute("href")`)
	b.submitTwice("Confirm the change")
	b.see("Changed retention.ms.")
	poll.Until(t, patience, func() error {
		if n := client.offsets("audit"); n != 5 {
			return fmt.Errorf("retention has left %d records, but the preview has said 5", n)
		}
		return nil
	})

	b.open(trim)
	b.see("3 records to delete")
	b.fill("Preview", "before", "3")
	b.miss("to delete", "Delete records")
	b.follow("Preview")
	b.see("1 record to delete")
	b.submitTwice("Delete records", "confirm", "audit")
	b.see("Deleted 1 record.")
	client.want("the records", client.offsets("audit"), "4")

	b.open("/groups/auditors/reset")
	b.submit("Preview", "to", "time", "value", "2020-01-05 9:14") // the browser is in Tokyo
	b.see("2020-01-05T00:14:00Z")
	b.submit("Preview", "to", "time", "value", "4h", "topics", "audit-0")
	b.see("The oldest record of audit-0", "in the 3 hours")
	b.fill("Preview", "to", "latest")
	b.miss("Reset 1 offset")
	b.fill("Preview", "to", "time")
	planned := eval[string](b, `document.querySelector("[data-preview] td b").innerText`)
	b.submitTwice("Reset 1 offset", "confirm", "auditors")
	b.see("Reset 1 offset.")
	client.want("the offsets", client.committed("auditors", "audit"), "["+planned+"]")

	// Enter must do what the fields of its form say.
	b.open("/topics/audit/partitions")
	b.click("Open or close a partition")
	b.fill("Close partition", "partition", "0")
	eval[chromedp.Void](b, `document.querySelector("[name=read]").click()`)
	run(b, chromedp.Focus(chromedp.CSS("form:has([name=read]) [name=partition]")))
	b.load(http.StatusOK, chromedp.KeyEvent("\r"))
	b.see("Partition 0 is closed for producers and consumers.")

	b.open("/topics/audit/delete")
	b.submitTwice("Delete permanently", "confirm", "audit")
	b.see("Deleted topic audit.")
	client.want("the partitions", client.partitions("audit"), "0")
}
