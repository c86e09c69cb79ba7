package emptyfetch

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// script is a broker that gives its responses in order.
type script []kmsg.Response

func (s *script) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	next := (*s)[0]
	*s = (*s)[1:]
	return next, nil
}

func fetched(stable int64, batches string, code int16) *kmsg.FetchResponse {
	p := kmsg.NewFetchResponseTopicPartition()
	p.HighWatermark, p.LastStableOffset, p.RecordBatches, p.ErrorCode = 100, stable, []byte(batches), code
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{p}}}}
}

func listed(version int16, offset int64, code int16) kmsg.Response {
	partitions := []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset, ErrorCode: code}}
	return &kmsg.ListOffsetsResponse{Version: version, Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: partitions}}}
}

func TestGapEnd(t *testing.T) {
	moved := kerr.NotLeaderForPartition
	empty, throttled := fetched(9, "", 0), fetched(9, "", 0)
	throttled.ThrottleMillis = 1
	local, remote, old := listed(8, 5, 0), listed(8, 6, 0), listed(7, 6, 0)
	for name, tc := range map[string]struct {
		broker script
		want   int64
		err    error
	}{
		"compacted":             {script{empty, local, empty, local}, 9, nil},
		"broker without tiers":  {script{empty, old, empty, old}, 9, nil},
		"end rises":             {script{empty, local, fetched(20, "", 0), local}, 9, nil},
		"end falls":             {script{empty, local, fetched(3, "", 0)}, 5, nil},
		"not committed":         {script{fetched(5, "", 0)}, 5, nil},
		"committed meanwhile":   {script{empty, local, fetched(9, "batch", 0)}, 5, nil},
		"remote":                {script{empty, remote}, 5, ErrRemote},
		"offloaded meanwhile":   {script{empty, local, empty, remote}, 5, ErrRemote},
		"throttled":             {script{empty, local, throttled}, 5, nil},
		"fetch fails":           {script{empty, local, fetched(9, "", moved.Code)}, 5, nil},
		"local start not known": {script{empty, listed(8, -1, moved.Code)}, 5, moved},
	} {
		req := &kmsg.FetchRequest{IsolationLevel: readCommitted, Topics: []kmsg.FetchRequestTopic{
			{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: 5}}},
		}}
		first, _ := req.RequestWith(t.Context(), &tc.broker)
		got, err := GapEnd(t.Context(), &tc.broker, req, &first.Topics[0].Partitions[0])
		if got != tc.want || !errors.Is(err, tc.err) {
			t.Errorf("%s: got %d, %v, want %d, %v", name, got, err, tc.want, tc.err)
		}
	}
}
