package integration_test

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs/faultfs"
)

func TestFewMetadataRequestsHangWithTheDisk(t *testing.T) {
	const clients, waiting = 40, 32
	b, faults := brokertest.StartFaulty(t, t.TempDir())
	gate := make(chan struct{})
	faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Block: gate})
	codes := make(chan int16, clients)
	for i := range clients {
		c, name := b.Dial(), "new"+strconv.Itoa(i)
		go func() {
			code := kerr.UnknownServerError.Code
			defer func() { codes <- code }()
			r := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
			code = kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].ErrorCode
		}()
	}
	for i := range clients {
		want := kerr.LeaderNotAvailable.Code
		if i == clients-waiting {
			close(gate)
		}
		if i >= clients-waiting {
			want = 0
		}
		if code := <-codes; code != want {
			t.Errorf("response %d has the error %d, want %d", i, code, want)
		}
	}
}
