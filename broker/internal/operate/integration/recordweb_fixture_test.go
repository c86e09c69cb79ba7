package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
)

const topicPath = "/api/v1/topics/t"

// recordPages is a console and a Kafka client of the same broker.
type recordPages struct {
	*webtest.Client
	kafka *kafkatest.Client
}

// startRecordPages starts a broker with the topic t.
func startRecordPages(t *testing.T, partitions int32, config ...string) recordPages {
	t.Parallel()
	c := webtest.Start(t, "transaction.state.log.num.partitions", "1", "log.retention.ms", "-1")
	f := recordPages{c, c.Broker.Dial()}
	f.kafka.CreateTopic("t", partitions, config...)
	return f
}

type pair struct{ Key, Value *string }

type record struct {
	pair
	Partition   int32
	Offset      int64 `json:",string"`
	Millis      int64 `json:"epoch_millis,string"`
	Headers     []pair
	Transaction string
	Truncated   []string
}

// page is the answer to a read or a search.
type page struct {
	Items          []record
	Next, Previous string
	Summary        string
	More, Complete bool
	Deleted        string `json:"deleted_offsets"`
}

func (p page) values() string {
	var values []string
	for _, r := range p.Items {
		values = append(values, kafkatest.Text(r.Value))
	}
	return strings.Join(values, " ")
}

func (f recordPages) read(query string, args ...any) (p page) {
	f.T.Helper()
	f.Get(topicPath + "/records?" + fmt.Sprintf(query, args...)).Want(200).JSON(&p)
	return p
}

func (f recordPages) want(got, want any) {
	f.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.T.Fatalf("got %v, want %v", got, want)
	}
}

// write writes records as one batch.
func (f recordPages) write(partition int32, records ...kafkatest.Record) {
	f.T.Helper()
	f.want(f.kafka.Produce("t", partition, kafkatest.Batch(f.T, 0, records...)).ErrorCode, 0)
}

func at(timestamp int64, key, value string) kafkatest.Record {
	return kafkatest.NewRecord(key, value, timestamp)
}

// nextRecord returns the next record of a tail and its event's id. Only events about the status may come before it.
func (f recordPages) nextRecord(events *webtest.Events) (value, id string) {
	f.T.Helper()
	event := events.Next()
	for event.Name == "status" {
		event = events.Next()
	}
	if event.Name != "record" {
		f.T.Fatalf("got %+v", event)
	}
	var r record
	brokertest.Must(f.T, json.Unmarshal([]byte(event.Data), &r))
	return *r.Value, event.ID
}
