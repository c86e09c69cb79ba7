package remote

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// perPartition has a number for each partition of some topics, or -1.
type perPartition map[string][]int64

// askLeaders calls ask with the partitions that each broker leads, and collects the numbers that it sets for those.
func (c *Client) askLeaders(
	topics map[string]Topic, ask func(broker int32, led map[string][]int32, set func(string, int32, int64)) error,
) (perPartition, error) {
	values, led := perPartition{}, map[int32]map[string][]int32{}
	for name, t := range topics {
		values[name] = slices.Repeat([]int64{-1}, len(t.Leaders))
		for n, leader := range t.Leaders {
			if led[leader] == nil {
				led[leader] = map[string][]int32{}
			}
			led[leader][name] = append(led[leader][name], int32(n))
		}
	}
	return values, c.eachBroker(func(broker int32, _ func(func())) error {
		if led[broker] == nil {
			return nil
		}
		return ask(broker, led[broker], func(topic string, n int32, value int64) {
			if leaders := topics[topic].Leaders; n >= 0 && int(n) < len(leaders) && leaders[n] == broker {
				values[topic][n] = value
			}
		})
	})
}

// Ends returns the high watermark of each partition, or -1. After an error it returns those of the other brokers.
func (c *Client) Ends(ctx context.Context, topics map[string]Topic) (map[string][]int64, error) {
	const latest = -1
	return c.listOffsets(ctx, topics, latest)
}

// Starts is Ends for the log start offsets.
func (c *Client) Starts(ctx context.Context, topics map[string]Topic) (map[string][]int64, error) {
	const earliest = -2
	return c.listOffsets(ctx, topics, earliest)
}

func (c *Client) listOffsets(ctx context.Context, topics map[string]Topic, at int64) (perPartition, error) {
	return c.askLeaders(topics, func(broker int32, led map[string][]int32, set func(string, int32, int64)) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = -1
		for name, partitions := range led {
			t := kmsg.ListOffsetsRequestTopic{Topic: name}
			for _, n := range partitions {
				t.Partitions = append(t.Partitions,
					kmsg.ListOffsetsRequestTopicPartition{Partition: n, CurrentLeaderEpoch: -1, Timestamp: at})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := request[*kmsg.ListOffsetsResponse](ctx, c, broker, req, 8)
		if err != nil {
			return err
		}
		if at == earliestLocal && resp.Version < 8 { // the source has taken it for a time
			return nil
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					set(t.Topic, p.Partition, p.Offset)
				}
			}
		}
		return nil
	})
}

// Sizes returns the bytes that the leaders of each topic have on their disks. It is -1 if the source does not tell, as
// hosted ones and those that deny DESCRIBE on the cluster do not.
func (c *Client) Sizes(ctx context.Context, topics map[string]Topic) map[string]int64 {
	sizes, _ := c.askLeaders(topics, func(broker int32, led map[string][]int32, set func(string, int32, int64)) error {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		for name, partitions := range led {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: name, Partitions: partitions})
		}
		resp, err := request[*kmsg.DescribeLogDirsResponse](ctx, c, broker, req, 4)
		if err != nil {
			return err
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					if !p.IsFuture {
						set(t.Topic, p.Partition, p.Size)
					}
				}
			}
		}
		return nil
	})
	sums := make(map[string]int64, len(sizes))
	for name, partitions := range sizes {
		for _, size := range partitions {
			sums[name] += size
		}
		if slices.Min(partitions) < 0 {
			sums[name] = -1
		}
	}
	return sums
}
