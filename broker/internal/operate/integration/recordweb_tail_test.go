package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestTailBeginsAtTheEndAndResumes(t *testing.T) {
	f := startRecordPages(t, 2)
	f.write(0, at(1, "k", "old"))
	events := f.Events(topicPath + "/tail")
	f.want(events.Next().ID, "1.0")
	const hostile = "a\n\nevent: problem\rid: 9"
	f.write(1, at(2, "k", hostile), at(3, "k", "b"))
	value, id := f.nextRecord(events)
	f.want(value, hostile)
	events.Close()

	kafkatest.Do[*kmsg.CreatePartitionsResponse](f.kafka, 3, kafkatest.CreatePartitionsRequest("t", 3))
	f.write(2, at(4, "k", "new partition"))
	events = f.With("Last-Event-ID", id).Events(topicPath + "/tail?after=0.0")
	for _, want := range []string{"b", "new partition"} {
		value, _ := f.nextRecord(events)
		f.want(value, want)
	}
	f.Broker.DeleteTopic("t")
	rest := events.Rest()
	f.want(strings.Contains(rest[len(rest)-1].Data, "UNKNOWN_TOPIC_OR_PARTITION"), true)
}

func TestATailThatIsBehindSkipsAndCounts(t *testing.T) {
	f := startRecordPages(t, 1)
	const written = 6000
	records := make([]kafkatest.Record, written)
	for i := range records {
		records[i] = at(1, "k", fmt.Sprint(i))
	}
	f.write(0, records...)
	kafkatest.Do[*kmsg.DeleteRecordsResponse](f.kafka, 2, kafkatest.DeleteRecordsRequest("t", 0, 10))

	events, shown, skipped := f.Events(topicPath+"/tail?after=0"), 0, map[string]int{}
	for id := ""; id != fmt.Sprint(written); {
		event := events.Next()
		switch id = event.ID; event.Name {
		case "record":
			shown++
		case "skipped":
			var lost struct {
				Count  int `json:",string"`
				Reason string
			}
			brokertest.Must(t, json.Unmarshal([]byte(event.Data), &lost))
			skipped[lost.Reason] += lost.Count
		}
	}
	f.want([]any{shown, skipped}, "[400 map[behind:5590 deleted:10]]")
}
