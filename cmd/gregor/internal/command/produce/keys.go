package produce

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/fetch"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/keyhash"
	"gregor/internal/problem/advice"
)

// A sample has the last or the first records of some partitions of each leader.
const (
	samplePartitions = 12
	sampleRecords    = 32
	sampleBytes      = 64 << 10
)

// keyCheck has a Sender put keys where the topic's other producers put them. It warns once if it cannot, and refuses a
// tombstone that the topic's records show to be useless. The zero value does nothing.
type keyCheck struct {
	sender *Sender
	sample func() *keyhash.Sample
	// routing is set at the first record that needs it, so that the sample has none of this command's keys.
	routing  *keyhash.Routing
	unknown  bool // the topic's hash could not be told, because records could not be read
	warnings io.Writer
	warned   bool
}

func newKeyCheck(ctx context.Context, s *Sender, limit time.Duration, warnings io.Writer) keyCheck {
	if s.settings.manualPartitions {
		return keyCheck{}
	}
	return keyCheck{sender: s, warnings: warnings, sample: func() *keyhash.Sample {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return sampleKeys(ctx, s.client, s.settings.Topic)
	}}
}

// admit is called before a record is sent.
func (c *keyCheck) admit(r *kgo.Record) error {
	tombstone := r.Value == nil
	if c.sender == nil || r.Key == nil || (c.sender.topic.partitions < 2 && !tombstone) {
		return nil
	}
	settings := &c.sender.settings
	chosen := settings.partitioner != keyhash.Default
	if c.routing == nil {
		sample := c.sample()
		c.routing = new(sample.RouteByKey(settings.partitioner))
		c.unknown = !chosen && c.sender.topic.partitions > 1 && sample.Partial && sample.Hash() == keyhash.Default
		c.sender.routing.Store(c.routing)
	}
	deletes := tombstone && !chosen && c.sender.topic.compacted
	switch splits := c.routing.Splits(r.Key); {
	case deletes && c.routing.IsForeign(r.Key):
		return c.refuse(r, keyhash.ForeignKey)
	case deletes && c.routing.Misses(r.Key):
		return c.refuse(r, c.routing.Describe())
	case c.warned:
	case tombstone && !chosen && c.routing.IsForeign(r.Key):
		c.warn(keyhash.ForeignKey)
	case deletes && splits:
		c.warn(c.routing.Describe() + "; gregor topic erase finds a key wherever it is")
	case splits && c.routing.Fitting != keyhash.Default:
		c.warn(c.routing.Describe() + "; send them with --partitioner " + string(c.routing.Fitting))
	case splits:
		c.warn(c.routing.Describe() + "; name the key's partition with --partition")
	case tombstone && c.unknown:
		c.warn("the hash of the topic's keys could not be checked, so tombstones may delete nothing; " +
			"the check needs READ on the topic, or name the hash with --partitioner")
	}
	return nil
}

func (c *keyCheck) warn(text string) {
	c.warned = true
	fmt.Fprintln(c.warnings, "gregor: warning: "+text)
}

func (c *keyCheck) refuse(r *kgo.Record, reason string) error {
	topic, key := c.sender.settings.Topic, string(r.Key)
	erase := advice.Command("topic erase", advice.Operand(topic), "--key", key)
	if terminal.Escape(key) != key {
		erase = advice.Command("topic erase", advice.Operand(topic), "--key-hex", hex.EncodeToString(r.Key))
	}
	return advice.Errorf("%s; erase the key with %s, or insist with --partitioner or --partition", reason, erase)
}

// sampleKeys leaves out what cannot be read at the first attempt, since that is no reason not to write.
func sampleKeys(ctx context.Context, client *kgo.Client, name string) *keyhash.Sample {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, IncludeTopicAuthorizedOperations: true}
	response, err := request.RequestWith(ctx, client)
	if err != nil || len(response.Topics) != 1 || !mayRead(response.Topics[0].AuthorizedOperations) {
		return &keyhash.Sample{Partial: true}
	}
	topic, led := response.Topics[0], map[int32][]int32{}
	sample := &keyhash.Sample{Partitions: len(topic.Partitions)}
	for _, p := range topic.Partitions {
		if p.Leader < 0 {
			sample.Partial = true
			continue
		}
		led[p.Leader] = append(led[p.Leader], p.Partition)
	}
	read := func(oldest bool, add func(key []byte, partition int32, offset int64, tombstone bool)) {
		var reads sync.WaitGroup
		var adding sync.Mutex
		for leader, partitions := range led {
			reads.Go(func() {
				source := fetch.Partition{Leader: client.Broker(int(leader)), Topic: name, TopicID: topic.TopicID, MaxBytes: sampleBytes}
				complete := readEnd(ctx, source, partitions, oldest, func(r *kgo.Record) {
					adding.Lock()
					defer adding.Unlock()
					add(r.Key, r.Partition, r.Offset, r.Value == nil)
				})
				adding.Lock()
				defer adding.Unlock()
				sample.Partial = sample.Partial || !complete
			})
		}
		reads.Wait()
	}
	read(false, sample.Add)
	if sample.NeedsOldest() {
		read(true, sample.AddOldest)
	}
	return sample
}

// mayRead keeps a user who may only write from causing denials in the broker's audit log.
func mayRead(operations int32) bool {
	const unknown = math.MinInt32
	return operations == unknown || operations&(1<<kmsg.ACLOperationRead) != 0
}

// readEnd reads the newest or the oldest records of some partitions.
func readEnd(
	ctx context.Context, source fetch.Partition, partitions []int32, oldest bool, visit func(*kgo.Record),
) (complete bool) {
	const earliest, latest = -2, -1
	starts, ends := listOffsets(ctx, source, partitions, earliest), listOffsets(ctx, source, partitions, latest)
	complete = len(starts) == len(partitions) && len(ends) == len(partitions)
	read := 0
	for _, n := range partitions {
		if ends[n] <= starts[n] || read == samplePartitions {
			continue
		}
		read++
		source.Index = n
		from := starts[n]
		if !oldest {
			from = max(from, ends[n]-sampleRecords)
		}
		records, _, err := source.Read(ctx, from)
		complete = complete && err == nil
		for _, r := range records {
			visit(r)
		}
	}
	return complete
}

// listOffsets asks the leader itself, because the client would keep retrying a partition that is closed.
func listOffsets(ctx context.Context, source fetch.Partition, partitions []int32, at int64) map[int32]int64 {
	topic := kmsg.ListOffsetsRequestTopic{Topic: source.Topic}
	for _, n := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = n, at
		topic.Partitions = append(topic.Partitions, p)
	}
	request, offsets := kmsg.NewPtrListOffsetsRequest(), map[int32]int64{}
	request.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	if response, err := request.RequestWith(ctx, source.Leader); err == nil && len(response.Topics) == 1 {
		for _, p := range response.Topics[0].Partitions {
			if p.ErrorCode == 0 {
				offsets[p.Partition] = p.Offset
			}
		}
	}
	return offsets
}
