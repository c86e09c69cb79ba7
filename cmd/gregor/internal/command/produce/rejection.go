package produce

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/term/terminal"
)

// askTimeout limits the search for the reason of a rejection, which comes after --timeout has passed.
const askTimeout = 5 * time.Second

// askWhyRejected returns a leader's own words on why it takes no records for a topic, or "" if none gives any. kgo
// drops the messages of the errors that it retries, so this sends a request without records, which cannot write.
func askWhyRejected(ctx context.Context, client *kgo.Client, topic string) string {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	metadata, err := kadm.NewClient(client).Metadata(ctx, topic)
	if err != nil {
		return ""
	}
	detail := metadata.Topics[topic]
	byLeader := map[int32][]kmsg.ProduceRequestTopicPartition{}
	for _, p := range detail.Partitions.Sorted() {
		if p.Leader >= 0 {
			empty := kmsg.ProduceRequestTopicPartition{Partition: p.Partition, Records: []byte{}}
			byLeader[p.Leader] = append(byLeader[p.Leader], empty)
		}
	}
	for leader, partitions := range byLeader {
		request := kmsg.NewPtrProduceRequest()
		request.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: detail.ID, Partitions: partitions}}
		response, err := request.RequestWith(ctx, client.Broker(int(leader)))
		if err != nil || len(response.Topics) != 1 {
			continue
		}
		for _, p := range response.Topics[0].Partitions {
			// A partition that takes records refuses the empty request for good.
			if p.ErrorMessage != nil && kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) &&
				p.ErrorCode != kerr.CorruptMessage.Code {
				return terminal.Escape(*p.ErrorMessage)
			}
		}
	}
	return ""
}
