package readertest

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

const (
	sessionVersion  = 7
	followerVersion = 11
	topicIDVersion  = 13
	// fetchesPerHabit is how many requests a fetcher sends before it changes its habits.
	fetchesPerHabit     = 12
	busyFetchesPerHabit = 2000
)

// fetcher is a consumer without a group. It stays at the tail of the logs, or if it is lagging, near their start.
type fetcher struct {
	*client
	lagging   bool
	busy      bool // see AddBusyFetchers
	positions map[partition]*position
}

type position struct {
	offset int64
	// epoch is that of the last batch, or -1.
	epoch int32
}

// habit is how a fetcher reads from one node for a while.
type habit struct {
	address    string
	partitions []partition
	request    *kmsg.FetchRequest // without partitions
	// partitionBytes is the limit for each partition.
	partitionBytes int32
}

func (f *fetcher) run() {
	defer f.close()
	for f.pause(f.options.Pace / 4) {
		if f.refresh(pick(f.random, f.options.Servers()...), false) != nil {
			continue
		}
		h := f.chooseHabit()
		if h.address == "" {
			continue
		}
		for _, p := range h.partitions {
			f.seek(p, h.request.IsolationLevel)
		}
		fetches := fetchesPerHabit
		if f.busy {
			h.request.MinBytes, h.partitions, fetches = 0, h.partitions[:1], busyFetchesPerHabit
		}
		for i := 0; i < fetches && f.fetch(h); i++ {
			waits := h.request.MinBytes > 0 && h.request.MaxWaitMillis > 0
			if f.lagging || (!waits && !f.busy) {
				f.pause(f.options.Pace / 4)
			}
		}
		f.closeSession(h)
	}
}

func (f *fetcher) chooseHabit() *habit {
	req := kmsg.NewPtrFetchRequest()
	req.Version = pick[int16](f.random, 4, 7, 10, 11, 12, 13, 17)
	req.IsolationLevel = pick[int8](f.random, 0, 1, 1)
	req.MinBytes = pick[int32](f.random, 0, 1, 1, 2000)
	req.MaxBytes = pick[int32](f.random, 500, 1<<20, 1<<20)
	req.MaxWaitMillis = int32(pick(f.random, 0, f.options.Pace/4, f.options.Pace).Milliseconds())
	req.SessionEpoch = -1
	if req.Version >= sessionVersion && f.oneIn(2) {
		req.SessionEpoch = 0
	}
	first := pick(f.random, partitions()...)
	_, described := f.describe(first)
	node := described.Leader
	fromAnyReplica := req.Version >= followerVersion && len(described.Replicas) > 0 && f.oneIn(2)
	if fromAnyReplica {
		node = pick(f.random, described.Replicas...)
	}
	h := &habit{address: f.addressOf(node), request: req, partitionBytes: pick[int32](f.random, 10, 400, 1<<20, 1<<20)}
	several := f.oneIn(2)
	for _, p := range partitions() {
		_, described := f.describe(p)
		served := described.Leader == node || (fromAnyReplica && slices.Contains(described.Replicas, node))
		if p == first || (several && served) {
			h.partitions = append(h.partitions, p)
		}
	}
	return h
}

// seek asks the leader for the start or the end. Now and then it keeps the position and validates it instead, as a
// consumer does after a change of leaders.
func (f *fetcher) seek(p partition, isolation int8) {
	_, described := f.describe(p)
	leader := f.addressOf(described.Leader)
	if f.positions[p] == nil {
		f.positions[p] = &position{epoch: -1}
	}
	at := f.positions[p]
	if leader == "" {
		return
	}
	if at.epoch >= 0 && f.oneIn(3) {
		f.askEpochEnd(leader, p, at.epoch)
		return
	}
	timestamp := int64(latest)
	if f.lagging {
		timestamp = earliest
	}
	if found := f.listOffsets(leader, timestamp, isolation, p); len(found) == 1 && found[0].ErrorCode == 0 {
		at.offset = found[0].Offset
	}
}

func (c *client) askEpochEnd(address string, p partition, epoch int32) {
	_, described := c.describe(p)
	query := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	query.Partition, query.CurrentLeaderEpoch, query.LeaderEpoch = p.index, described.LeaderEpoch, epoch
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = 4, -1
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{query}},
	}
	_, _ = ask[*kmsg.OffsetForLeaderEpochResponse](c, address, req, 0) // only the checker needs the response
}

// fetch sends one request, and reports whether the node is worth another.
func (f *fetcher) fetch(h *habit) bool {
	req := h.request
	if req.SessionEpoch <= 0 {
		req.Topics = f.topicsToFetch(h, h.partitions)
	}
	resp, err := ask[*kmsg.FetchResponse](f.client, h.address, req, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	if err != nil || resp.ErrorCode != 0 {
		req.SessionID = 0
		return false
	}
	var moved []partition
	served := true
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			i := slices.IndexFunc(h.partitions, func(p partition) bool {
				id, _ := f.describe(p)
				return p.index == got.Partition && (p.topic == t.Topic || (req.Version >= topicIDVersion && id == t.TopicID))
			})
			if i >= 0 && f.advance(h.partitions[i], got) {
				moved = append(moved, h.partitions[i])
			}
			served = served && (got.ErrorCode == 0 || got.ErrorCode == kerr.OffsetNotAvailable.Code)
		}
	}
	if req.SessionID = resp.SessionID; req.SessionID != 0 {
		req.SessionEpoch++
		req.Topics = f.topicsToFetch(h, moved)
	}
	return served
}

func (f *fetcher) topicsToFetch(h *habit, partitions []partition) (topics []kmsg.FetchRequestTopic) {
	for _, p := range partitions {
		id, described := f.describe(p)
		one := kmsg.NewFetchRequestTopicPartition()
		one.Partition, one.CurrentLeaderEpoch = p.index, described.LeaderEpoch
		one.FetchOffset, one.PartitionMaxBytes = f.positions[p].offset, h.partitionBytes
		topics = append(topics, kmsg.FetchRequestTopic{
			Topic: p.topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{one},
		})
	}
	return topics
}

// advance moves the position past the whole batches of a response, and reports whether it has changed. A lagging
// fetcher mostly stays at the log start, where retention is at work.
func (f *fetcher) advance(p partition, got kmsg.FetchResponseTopicPartition) bool {
	at := f.positions[p]
	before := at.offset
	for rest := got.RecordBatches; len(rest) > 0; {
		header, err := batch.ReadHeader(rest)
		if err != nil || header.Size() > len(rest) {
			break
		}
		at.offset, at.epoch, rest = header.LastOffset()+1, header.LeaderEpoch, rest[header.Size():]
	}
	if f.lagging && got.ErrorCode == 0 && !f.oneIn(3) {
		at.offset = before
	}
	return at.offset != before
}

// closeSession frees the broker's slot, as a consumer that leaves does.
func (f *fetcher) closeSession(h *habit) {
	if req := h.request; req.SessionID != 0 {
		req.SessionEpoch, req.Topics, req.MaxWaitMillis = -1, nil, 0
		_, _ = ask[*kmsg.FetchResponse](f.client, h.address, req, 0) // the broker drops a forgotten session by itself
	}
}
