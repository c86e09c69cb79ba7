package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/kafkatest"
)

func TestBadDeliveryHeaderNamesItsRecord(t *testing.T) {
	f := startRecordPages(t, 2)
	f.kafka.CreateTopic("target", 1)
	f.kafka.MustAlter(kafkatest.TopicResource, "t",
		kafkatest.Set("gregor.deliver.to", "target"), kafkatest.Set("gregor.deliver.headers", "true"))
	f.With("X-Record-Gregor-Deliver-After", "1h").Post(topicPath, "v").Want(200)
	f.With("X-Record-Gregor-Deliver-After", "soon").Post(topicPath, "v").Want(400, "INVALID_RECORD", "is not a duration")
	f.Post(topicPath+"/records", `{"records": [{"partition": 0, "value": "a"}, {"partition": 1, "value": "b"},
		{"partition": 1, "value": "c", "headers": [{"key": "gregor-deliver-at", "value": "noon"}]}]}`).
		Want(400, "1 written, 2 not written", "along with records[2]: header gregor-deliver-at")
}
