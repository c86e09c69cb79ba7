package integration_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"gregor/broker/internal/testkit/webtest"
)

func TestProduceAValue(t *testing.T) {
	f := startRecordPages(t, 3, "max.message.bytes", "1000")
	f.With("X-Record-Trace-ID", "7").Post(topicPath+"?key=a&timestamp=5", `{"id": 42}`).
		Want(200, `"status":"written","partition":1,"offset":"0"`)
	f.want(f.kafka.CommittedValues("t", 1), `[{"id": 42}]`)
	r := f.read("").Items[0]
	f.want([]any{*r.Key, r.Millis, *r.Headers[0].Key, *r.Headers[0].Value}, "[a 5 trace-id 7]")

	f.Post(topicPath+"?partition=2", "").Want(200)
	f.Post(topicPath+"?partition=2&key=", "").Want(200)
	f.Get(topicPath+"/2/records").Want(200, `"key":null,"key_encoding":"text","value":""`, `"key":"",`)

	f.Post(topicPath, strings.Repeat("x", 1001)).Want(413, "max.message.bytes of 1000")
	f.Post(topicPath, strings.Repeat("x", 1000)).Want(413, "was not written")
	f.Post(topicPath+"?partition=3", "x").Want(404, "from 0 to 2")
	f.Post(topicPath+"?key=a;b", "x").Want(400, "percent-encode")
	f.Post("/api/v1/topics/absent", "x").Want(404, "create it first")
	f.want(len(f.read("").Items), 3)
}

func TestProduceABatch(t *testing.T) {
	f := startRecordPages(t, 1, "max.message.bytes", "1000")
	f.Post(topicPath+"/records", `{"records": [
		{"key": 1, "value": {"n": 12345678901234567890.0}, "timestamp": "1970-01-01T00:00:01Z"},
		{"key": "k", "value": null, "timestamp": 2000, "headers": [{"key": "h", "value": null}]},
		{"value": "AP8=", "value_encoding": "base64"},
		{"value": "quoted", "value_encoding": "json"}]}`).Want(200, `"offset":"3"`)
	f.Get(topicPath+"/records").Want(200,
		`"epoch_millis":"1000","key":"1","key_encoding":"text","value":"{\"n\": 12345678901234567890.0}"`,
		`"epoch_millis":"2000","key":"k","key_encoding":"text","value":null`,
		`[{"key":"h","key_encoding":"text","value":null`,
		`"value":"AP8=","value_encoding":"base64"`, `"value":"\"quoted\""`)

	for body, want := range map[string]string{
		`{"key": "a"}`: "tombstone",
		`{"value": "!", "value_encoding": "base64"}`:   "records[1]: value: illegal base64",
		`{"value": 1, "value_encoding": "hex"}`:        "must be text, json or base64",
		`{"value": 1, "headers": [{"value": 1}]}`:      "needs a key",
		`{"value": 1, "headers": [{"name": 1}]}`:       "unknown field",
		`{"value": 1, "headers": {"a": "b"}}`:          "must be an array",
		`{"value": 1, "timestamp": "soon"}`:            "must be a time",
		strings.Repeat(`{"value": 1},`, 10_000) + `{}`: "more than 10000 records",
	} {
		f.Post(topicPath+"/records", `{"records": [{"value": "good"}, `+body+`]}`).Want(400, want)
	}
	f.want(len(f.read("").Items), 4)

	// Records that exceed a batch together are split. After a failure, nothing overtakes the failed record.
	var answer struct {
		Records []struct{ Status, Offset string }
	}
	sized := func(n int) string { return fmt.Sprintf(`{"value": "%s"}`, strings.Repeat("x", n)) }
	f.Post(topicPath+"/records", fmt.Sprintf(`{"records": [%s, %[1]s, %s, %s]}`, sized(600), sized(2000), sized(1))).
		Want(413, "2 written, 2 not written", "earlier record").JSON(&answer)
	f.want(answer.Records, "[{written 4} {written 5} {not_written } {not_written }]")
}

func TestClosedPartitions(t *testing.T) {
	f := startRecordPages(t, 3, "gregor.write.enabled", "2", "gregor.read.enabled", "1-2")
	for range 10 {
		f.Post(topicPath, "x").Want(200, `"partition":2`)
	}
	f.Post(topicPath+"?key=a", "x").Want(503, "was not written", "t-1 is closed")
	f.Get(topicPath+"/records").Want(200, `"unavailable_partitions":[{"partition":0`, "gregor.read.enabled")
	f.Get(topicPath+"/0/records").Want(503, "t-0 is closed")
	f.Get(topicPath+"/records?key=a").Want(200, `"complete":false`).Without("No record")
}

func TestInputIsNeverChanged(t *testing.T) {
	f := startRecordPages(t, 1)
	for body, want := range map[string]string{
		`{"key": "a\ud83d", "value": "x"}`:                  "surrogate",
		`{"value": "paid", "value": null}`:                  "duplicate",
		`{"value": "paid", "Value": null}`:                  "duplicate",
		`{"value": 1, "timestamp": "0001-01-01T00:00:00Z"}`: "before 1970",
	} {
		f.Post(topicPath+"/records", `{"records": [`+body+`]}`).Want(400, want)
	}
	f.Post(topicPath+"?timestamp=1969-07-20", "x").Want(400, "before 1970")
	f.Form("/topics/t", "record_value", "a", "record_value", "b").Want(400, "more than once")
	f.With("Content-Type", "application/json").Post("/topics/t", `{"record_value": "a"}`).Want(415)
	f.want(len(f.read("").Items), 0)

	f.Post("/api/v1/topics", `{"name": "u\ud83d"}`).Want(400, "surrogate")
	f.Do("PATCH", topicPath+"/settings", `{"settings": {"retention.ms": -1, "retention.ms": 1}}`).Want(400, "duplicate")
	f.Post("/api/v1/groups/g/reset", `{"to": "latest", "dry_run": true, "DRY_RUN": false}`).Want(400, "duplicate")
}

// The batches of many partitions go in several requests, and posts that exceed the memory together take turns.
func TestLargePostsShareMemory(t *testing.T) {
	t.Parallel()
	const posts, records = 4, 30
	c := webtest.Start(t, "gregor.http.memory.bytes", "3200000")
	kafka := c.Broker.Dial()
	kafka.CreateTopic("t", 3)
	var list []string
	for i := range records {
		list = append(list, fmt.Sprintf(`{"partition": %d, "value": "%03d%s"}`, i%3, i, strings.Repeat("x", 100_000)))
	}
	body := `{"records": [` + strings.Join(list, ",") + `]}`
	var running sync.WaitGroup
	for range posts {
		running.Go(func() {
			for c.Post(topicPath+"/records", body).Status == 503 { // the wait was too long, and nothing was written
			}
		})
	}
	running.Wait()
	count := map[string]int{}
	for partition := range int32(3) {
		for _, value := range kafka.CommittedValues("t", partition) {
			count[value[:3]]++
		}
	}
	for i := range records {
		if n := count[fmt.Sprintf("%03d", i)]; n != posts {
			t.Errorf("record %d was written %d times by %d posts", i, n, posts)
		}
	}
}
