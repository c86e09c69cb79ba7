package integration_test

import (
	"testing"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/limits/quota"
	"gregor/internal/schema/schemaclient"
	"gregor/internal/testkit/waittest"
)

func TestLastWriteIsNotTheTimestampOfARecord(t *testing.T) {
	f := startRecordPages(t, 1)
	began := time.Now().Truncate(time.Millisecond)
	f.write(0, at(began.Add(-5*24*time.Hour).UnixMilli(), "k", "backfill"))
	check := func() {
		t.Helper()
		var topic topicview.Detail
		f.Get(topicPath).Want(200).JSON(&topic)
		if topic.LastWrite.Before(began) || topic.LastWrite.After(time.Now()) {
			t.Errorf("the last write is at %v, but the test began at %v", topic.LastWrite, began)
		}
	}
	check()
	f.Post(topicPath+"/trim", `{"before": "end"}`).Want(200)
	check()
}

func TestMarkersAndAbortedRecordsAreNotCountedAsRecords(t *testing.T) {
	f := startRecordPages(t, 1)
	f.kafka.FindTxnCoordinator("id")
	p := f.kafka.InitTxn("id", true)
	for i := range 10 {
		f.want(p.Write(12, "t", 0, "v"), 0)
		f.want(p.End(i%5 != 0), 0)
	}
	waittest.For(t, func() bool { return f.Broker.Partition("t", 0).Log.LastStable() == 20 })
	f.Get("/topics/t").Want(200, "<dd>8 records in 1 partition")
	f.Get("/topics/t/delete").Want(200, "<dd>8 in 1 partition")
	f.Get("/topics/t/trim?before=end").Want(200, "<h2>8 records to delete")
	f.Post(topicPath+"/trim", `{"before": 10}`).Want(200, `"records":4,"records_at_most":false`)

	// Whether the records of an open transaction will count is not known yet.
	f.want(p.Write(12, "t", 0, "open"), 0)
	f.Get("/topics/t").Want(200, "up to 11 records")
	f.Get("/topics/t/trim?before=end").Want(200, "Up to 11 records to delete")
}

func TestOnlyWhatIsCheapIsCounted(t *testing.T) {
	f := startRecordPages(t, 1)
	f.writeLarge(6)
	f.Get("/topics/t").Want(200, "up to 18 records")
	f.Get("/topics/t/trim?before=end").Want(200, "Up to 18 records to delete")
	f.Get("/topics/t/trim?before=3").Want(200, "<h2>3 records to delete")

	// The first count would use up this quota for days.
	f.kafka.SetQuota(relay.ConsoleClientID, quota.Consume, 1)
	for range 3 {
		f.Get("/topics/t/trim?before=6").Want(200, "<h2>6 records to delete")
	}
	f.Get(topicPath + "/records?limit=1").Want(200)
}

func TestLagCountsWhatAnOpenTransactionHoldsBack(t *testing.T) {
	console, c := startTransactionPages(t)
	f := prepare(console, c)
	f.write("orders", 0, 10)
	write(begin(c, "payments"), "orders", 0, "a", "b", "c", "d", "e")
	f.commit("reader", "orders", 3)
	p := f.detail("reader").Partitions.Items[0]
	f.want(number(p.End)+" "+number(p.Records), "15 12")
	f.want(number(f.listing("").Items[0].Records), "12")
}

func TestATopicWithAClosedPartitionIsNotHealthy(t *testing.T) {
	f := startRecordPages(t, 2)
	f.want(f.kafka.SetTopicConfig("t", "gregor.write.enabled", "0"), 0)
	waittest.For(t, func() bool { return f.Broker.Topic("t").Config().Writable != nil })
	f.Get(topicPath).Want(200, `"health":"closed"`, `"closed_partitions":1`)
	f.Get("/topics").Want(200, "Has closed partitions").Without("Healthy")
	f.Get("/topics/t").Want(200, "1 partition closed")
}

func TestTheFirstStepsStayUntilTheTopicIsInUse(t *testing.T) {
	f := startRecordPages(t, 1)
	f.Get("/").Want(200, "First steps", "gregor produce t").Without("topic create")
	f.write(0, kafkatest.NewRecord("", "hello", 1))
	f.Get("/").Want(200, "gregor consume t")
	f.write(0, kafkatest.NewRecord("", "more", 1))
	f.Get("/").Want(200).Without("First steps")
}

func TestLastWriteSurvivesARestart(t *testing.T) {
	t.Parallel()
	settings := []string{"log.dirs", t.TempDir(), "log.retention.ms", "-1"}
	c := webtest.Start(t, settings...)
	f := recordPages{c, c.Broker.Dial()}
	f.kafka.CreateTopic("t", 1)
	f.write(0, at(1, "k", "v"))
	var before, after topicview.Detail
	c.Get(topicPath).Want(200).JSON(&before)
	c.Broker.Stop()
	webtest.Start(t, settings...).Get(topicPath).Want(200).JSON(&after)
	if after.LastWrite.Sub(before.LastWrite).Abs() > time.Minute {
		t.Errorf("the last write was at %v, and is now at %v", before.LastWrite, after.LastWrite)
	}
}

func TestAvrosTimesAreSpelledOut(t *testing.T) {
	f := startWithRegistry(t)
	_, _, err := f.registry().Register(t.Context(), "t-value", schemaclient.Schema{Text: `{"type":"record","name":"R","fields":[
		{"name":"due","type":{"type":"int","logicalType":"date"}},
		{"name":"paid","type":["null",{"type":"long","logicalType":"timestamp-micros"}]},
		{"name":"opens","type":{"type":"int","logicalType":"time-millis"}}]}`})
	brokertest.Must(t, err)
	f.Post(topicPath+"?schema=t-value", `{"due":"1969-12-31","paid":"2027-01-05T22:14:00.000001Z","opens":"08:30"}`).Want(200)
	f.Get("/topics/t").Want(200,
		"due</dt><dd>1969-12-31 ", "paid</dt><dd>2027-01-05T22:14:00.000001Z ", "opens</dt><dd>08:30:00 ")
}
