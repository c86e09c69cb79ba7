package fetchsession_test

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/fetchsession"
)

func Example() {
	cache := fetchsession.New(1000)
	req := &kmsg.FetchRequest{Version: 12, Topics: []kmsg.FetchRequestTopic{
		{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{Partition: 0}, {Partition: 1}}},
	}}
	for _, highWatermarks := range [][]int64{{0, 0}, {0, 7}} {
		ctx, err := cache.Begin(req, false, time.Now())
		if err != nil {
			panic(err)
		}
		for i := range ctx.Len() {
			p := ctx.Partition(i)
			if ctx.Include(i, fetchsession.Answer{HighWatermark: highWatermarks[p.Partition]}) {
				fmt.Printf("response %d has %s-%d\n", req.SessionEpoch, p.Topic, p.Partition)
			}
		}
		req = &kmsg.FetchRequest{Version: 12, SessionID: ctx.SessionID(), SessionEpoch: req.SessionEpoch + 1}
		ctx.End()
	}
	// Output:
	// response 0 has orders-0
	// response 0 has orders-1
	// response 1 has orders-1
}
