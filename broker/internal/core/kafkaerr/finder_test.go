package kafkaerr

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/twophase"
)

func TestFinder(t *testing.T) {
	var f Finder
	produced := &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{
		Topic: "orders",
		Partitions: []kmsg.ProduceResponseTopicPartition{
			{Partition: 0, ErrorCode: 6}, {Partition: 1}, {Partition: 2, ErrorCode: -1, ErrorMessage: new("why")},
			{Partition: 3, ErrorCode: 6},
		},
	}}}
	for _, tc := range []struct {
		response any
		want     []int16
	}{
		{nil, nil},
		{produced, []int16{-1, 6}},
		{&kmsg.HeartbeatResponse{ErrorCode: 27}, []int16{27}},
		{&twophase.Response{InitProducerIDResponse: kmsg.InitProducerIDResponse{ErrorCode: 16}}, []int16{16}},
	} {
		if got := f.Codes(tc.response); !slices.Equal(got, tc.want) {
			t.Errorf("%+v: got %v, want %v", tc.response, got, tc.want)
		}
	}
	want := Result{Code: -1, Message: "why", Topic: "orders", Partition: 2}
	if got := f.Results(produced); len(got) != 4 || got[2] != want {
		t.Errorf("got %+v, want four results with %+v", got, want)
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if r := kmsg.ResponseForKey(key); r != nil && errorFields(reflect.TypeOf(r)) == nil {
			t.Errorf("%T has no error field", r)
		}
	}
}
