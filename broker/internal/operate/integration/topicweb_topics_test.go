package integration_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestTopicList(t *testing.T) {
	f := startTopicPages(t, "offsets.topic.num.partitions", "1")
	f.Get(topicsAPI).Want(200, `"items":[]`, `"silent_brokers":[]`)
	f.Get("/topics").Want(200, "No topics yet")
	now := time.Now()
	f.kafka.CreateTopic("Orders", 3, "retention.ms", "3600000", "retention.bytes", "1048576")
	f.kafka.CreateTopic("state", 2, "cleanup.policy", "compact")
	f.kafka.CreateTopic("empty", 1)
	f.kafka.AutoCreate("__consumer_offsets")
	f.write("state", 0, now, now)
	earlier := f.list("q=state").Items[0].LastWrite
	waittest.For(t, func() bool { return time.Now().UnixMilli() > earlier.UnixMilli() })
	f.write("Orders", 2, now.Add(-time.Minute))

	for query, want := range map[string]string{
		"":                 "Orders empty state",
		"sort=-name":       "state empty Orders",
		"sort=-partitions": "Orders state empty",
		"sort=retention":   "Orders empty state",
		"sort=-records":    "state Orders empty",
		"sort=size":        "empty Orders state",
		"sort=-last_write": "Orders state empty",
		"sort=health":      "Orders empty state",
		"q=oRD":            "Orders",
	} {
		f.want(f.names("hide_internal&limit=2&"+query), want)
	}
	f.want(f.names(""), "Orders __consumer_offsets empty state")
	f.Get(topicsAPI+"?sort=colour").Want(400, "colour", "last_write")
	f.Get("/topics").Want(200, "1 h or 1 MiB", "Compacted").Without("__consumer_offsets")
	f.Get("/topics?internal=1").Want(200, "__consumer_offsets")
	f.Get("/topics?q=%3Cscript%3E").Want(200, "No topic matches").Without("<script>")

	var d topicview.Detail
	f.Get(topicsAPI + "/Orders").Want(200).JSON(&d)
	f.want([]any{d.Partitions, d.Replicas, d.Health, d.Records, d.Bytes, *d.Retention},
		"[3 1 healthy 1 70 {3600000 1048576 false []}]")
	f.want(d.LastWrite.After(earlier), "true")
	for _, path := range []string{"", "/partitions", "/settings", "/explain"} {
		f.Get(topicsAPI+"/missing"+path).Want(404, "UNKNOWN_TOPIC_OR_PARTITION", "missing")
	}
}

// After a restart no index of a sealed segment is loaded, and lists must not load one.
func TestListsDoNotTouchTheDisk(t *testing.T) {
	disk := faultfs.New(crashfs.New())
	f := startTopicPagesWith(t, broker.Config{FS: disk})
	f.kafka.CreateAgedTopic("aged")
	f.Broker.Stop()
	f.Client = webtest.For(brokertest.New(t, broker.Config{FS: disk}, f.Broker.LogDirs()[0],
		webtest.Settings("log.initial.task.delay.ms", "3600000")...).MustStart())
	touched := func() bool {
		return slices.ContainsFunc(disk.Transcript(), func(op faultfs.Op) bool { return strings.Contains(op.Name, "aged-0") })
	}
	disk.Record()
	for _, sort := range sorts {
		if row := f.list("sort=" + sort).Items[0]; row.Records != 5 || row.LastWrite.IsZero() {
			t.Errorf("by %s: %+v", sort, row)
		}
	}
	f.Get("/topics").Want(200)
	f.Get("/topics/aged/partitions").Want(200)
	f.want(touched(), "false")
	f.explain("aged", "")
	f.want(touched(), "true")
}

func TestCreateAndDelete(t *testing.T) {
	f := startTopicPages(t)
	f.Post(topicsAPI, `{"name": "a", "dry_run": true}`).Want(200, `"partitions":1`)
	for body, problem := range map[string]string{
		`{"name": "a/b"}`:                                     "INVALID_TOPIC_EXCEPTION",
		`{"name": "a", "partitions": 0}`:                      "INVALID_PARTITIONS",
		`{"name": "a", "replication_factor": 2}`:              "INVALID_REPLICATION_FACTOR",
		`{"name": "a", "settings": {"retention.ms": "soon"}}`: "soon",
		`{"name": "a", "settings": {"cleanup.policy": []}}`:   "commas",
		`{"name": "a", "partition": 2}`:                       "unknown field",
	} {
		f.Post(topicsAPI, body).Want(400, problem)
	}
	f.Post(topicsAPI+"?dry_run=true", `{"name": "a"}`).Want(400, "dry_run")
	f.want(f.names(""), "")

	made := f.Post(topicsAPI, `{"name": "a", "partitions": 2, "settings": {"retention.ms": 5000, "preallocate": false}}`).
		Want(201)
	f.Get(made.Header.Get("Location")).Want(200, `"partitions":2`, `"time_ms":5000`)
	f.Post(topicsAPI, `{"name": "a"}`).Want(409, "TOPIC_ALREADY_EXISTS")
	f.Do("DELETE", topicsAPI+"/a?dry_run=true", "").Want(400, "nothing was changed")
	f.Do("DELETE", topicsAPI+"/a", `{"dry_run": true}`).Want(400, "nothing was changed")
	f.Do("DELETE", topicsAPI+"/a", "").Want(204)
	f.Do("DELETE", topicsAPI+"/a", "").Want(404, "does not exist")

	f.Form("/topics", "name", "b", "settings", "<b>").Want(400, "is not a setting", `value="b"`, "&lt;b&gt;</textarea>")
	f.Form("/topics", "name", "b", "settings", "retention.ms=1\nretention.ms=2").Want(400, "is set twice")
	f.Form("/topics", "name", " b ", "partitions", "3", "settings", " retention.ms = 60000 \r\n\r\n").Want(303)
	f.write("b", 1, time.Now())
	f.Get("/topics/b/delete").Want(200, "1 in 3 partitions", "70 B")
	f.Form("/topics/b/delete?confirm=b").Want(400, "nothing was deleted")
	f.Form("/topics/b/delete", "confirm", "B").Want(400, "nothing was deleted")
	f.want(f.list("").Items[0].Retention.Millis, "60000")
	f.Form("/topics/b/delete", "confirm", "b").Follow().Want(200, "Deleted topic b.", "No topics yet")
}

func TestInternalTopicsCannotBeDeleted(t *testing.T) {
	f := startTopicPages(t, kafkatest.QuickGroups()...)
	f.kafka.FindCoordinator("g")
	const topic = "__consumer_offsets"
	f.Do("DELETE", topicsAPI+"/"+topic, "").Want(400, "is internal")
	f.Form("/topics/"+topic+"/delete", "confirm", topic).Want(400, "is internal")
	f.Get("/topics/"+topic+"/delete").Want(200, "cannot be deleted").Without("Delete permanently")
	f.Get("/topics/" + topic + "/partitions").Want(200).Without("Delete topic")
}

func TestPartitions(t *testing.T) {
	f := startTopicPages(t)
	f.kafka.CreateTopic("t", 12)
	f.write("t", 10, time.Now(), time.Now())
	numbers := func(query string) (numbers []int32) {
		for _, p := range f.partitions("t", query).Items {
			numbers = append(numbers, p.Partition)
		}
		return numbers
	}
	f.want(numbers("limit=3&after="+f.partitions("t", "limit=8").Next), "[8 9 10]")
	f.want(numbers("sort=-size&limit=4"), "[10 0 1 2]")
	f.want(numbers("q=1"), "[1 10 11]")
	f.Get(topicsAPI+"/t/partitions?q=10").Want(200, `"start_offset":"0"`, `"last_stable_offset":"2"`, `"high_watermark":"2"`)

	var closing sync.WaitGroup
	for _, n := range []string{"1", "2", "3"} {
		closing.Go(func() {
			f.Post(topicsAPI+"/t/partitions/"+n+"/close", "").Want(200, `"open":{"write":false,"read":true}`)
		})
	}
	closing.Wait()
	f.Post(topicsAPI+"/t/partitions/10/close?read=true", "").Want(200, `"open":{"write":false,"read":false}`)
	f.want(f.Broker.Topic("t").Overrides(), "map[gregor.read.enabled:0-9,11- gregor.write.enabled:0,4-9,11-]")
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	f.want(kerr.ErrorForCode(f.kafka.Produce("t", 2, records).ErrorCode), kerr.NotLeaderForPartition.Error())
	f.Post(topicsAPI+"/t/partitions/3/close", `{"dry_run": true}`).Want(400, "takes no body")
	f.Post(topicsAPI+"/t/partitions/3/close?read=false&read=true", "").Want(400, "more than once")
	f.Post(topicsAPI+"/t/partitions/12/close", "").Want(404, "0 to 11")
	f.Post(topicsAPI+"/t/partitions/x/open", "").Want(400, "whole number")
	f.Form("/topics/t/partitions", "action", "close").Want(400, "partition is missing")

	f.Form("/topics/t/partitions", "action", "close", "partition", "4").Follow().
		Want(200, "Partition 4 is closed for producers.", "Closed for producers")
	for _, n := range []string{"1", "2", "3", "4", "10"} {
		f.Form("/topics/t/partitions", "action", "open", "partition", n).Want(303)
	}
	f.want(f.Broker.Topic("t").Overrides(), "map[]")
	f.write("t", 2, time.Now())
}

func TestSettings(t *testing.T) {
	f := startTopicPages(t, "log.retention.hours", "2", "ssl.key.password", "hunter2")
	f.kafka.CreateTopic("t", 1, "segment.ms", "60000")
	change := func(body string) *webtest.Response { return f.Do("PATCH", topicsAPI+"/t/settings", body) }
	retention := func() string {
		var all configview.Settings
		f.Get(topicsAPI + "/t/settings").Want(200).Without("hunter2").JSON(&all)
		if first := all.Items[0]; first.Source != configview.FromTopic || first.Description == "" || first.Inherited == nil {
			t.Fatalf("the first setting is %+v", first)
		}
		s := all.Find("retention.ms")
		return *s.Value + " " + s.Origin()
	}
	f.want(retention(), "7200000 from the broker's log.retention.hours")
	change(`{"settings": {"retention.ms": 1000}, "dry_run": true}`).Want(200)
	change(`{"settings": {"retention.ms": 1000, "segment.ms": "0"}}`).Want(400, "INVALID_CONFIG", "segment.ms")
	change(`{"settings": {"retention": 1000}}`).Want(400, "Unknown topic config name")
	change(`{}`).Want(400, "names no setting")
	f.want(retention(), "7200000 from the broker's log.retention.hours")
	change(`{"settings": {"retention.ms": 9223372036854775807}}`).Want(200)
	f.want(retention(), "9223372036854775807 set on the topic")
	f.kafka.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("log.retention.ms", "9000"))
	change(`{"settings": {"retention.ms": null}}`).Want(200)
	f.want(retention(), "9000 from the cluster's dynamic log.retention.ms")

	const page = "/topics/t/settings"
	f.Get(page+"?name=segment.ms").Want(200, `value="60000"`, "Reset to 604800000", "(1 min)")
	f.Form(page, "action", "set", "name", "segment.ms", "value", `"><b>`).
		Want(400, "Invalid value", "&gt;&lt;b&gt;").Without("<b>")
	policy := []string{"action", "set", "name", "cleanup.policy", "value", "compact,delete"}
	plan := planOf(f.Form(page, policy...).Want(200, "will delete the records"))
	f.want(f.Broker.Topic("t").Overrides(), "map[segment.ms:60000]")
	f.Form(page, "action", "set", "name", "cleanup.policy", "value", "compact", "plan", plan).Want(409)
	f.Form(page, append(policy, "plan", plan)...).Follow().Want(200, "Changed cleanup.policy.")
	f.Form(page, "action", "reset", "name", "segment.ms").Follow().Want(200, "Reset segment.ms.")
	f.want(f.Broker.Topic("t").Overrides(), "map[cleanup.policy:compact,delete]")
}

func TestReadOnlyTopicPagesHaveNoChanges(t *testing.T) {
	f := startTopicPages(t, "gregor.http.read.only", "true")
	f.kafka.CreateTopic("t", 1)
	for _, path := range []string{
		"?create=1", "/t/partitions", "/t/settings?name=retention.ms", "/t/why", "/t/delete",
		"/t/grow?partitions=2", "/t/trim?before=end",
	} {
		f.Get("/topics"+path).Want(200).Without(`method="post"`, "Delete topic", "New topic")
	}
}
