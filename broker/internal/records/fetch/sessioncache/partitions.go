package sessioncache

import (
	"container/list"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// Partition is one partition to read.
type Partition struct {
	// Topic is "" and TopicID is set for requests of v13 and later; below v13 it is the reverse.
	Topic     string
	TopicID   [16]byte
	Partition int32

	FetchOffset        int64
	CurrentLeaderEpoch int32 // -1 for no check
	LastFetchedEpoch   int32 // -1 for no check
	LogStartOffset     int64 // a follower's log start, -1 for consumers
	MaxBytes           int32
	// HighWatermark is what a follower knows (KIP-1166), math.MaxInt64 when it did not say.
	HighWatermark int64
}

// key is what a session finds its partitions by. Topic ids and names never meet in one session.
type key struct {
	topic     string
	id        [16]byte
	partition int32
}

// Entry is a partition and what the client was last told of it.
type Entry struct {
	Partition
	// ReadOffset is where a follower wants to read. It is FetchOffset unless the follower fetches ahead of its sync,
	// and -1 if the request has a malformed one.
	ReadOffset int64

	highWatermark int64
	lastStable    int64
	logStart      int64
	rank          uint64 // partitions are read in ascending order of this
	forgotten     bool
	answered      bool // had records in the answer that is being made

	// These are set while the partition is set aside.
	watch      Watch
	asideSince time.Time
	asideElem  *list.Element
}

// unknown is told of a partition that was not answered yet or whose last answer was an error, so that the next one is sent.
const unknown = -1

// partitions is an ordered set of entries. The zero value is empty.
type partitions struct {
	order    []*Entry  // those that are not set aside, by rank
	aside    list.List // of *Entry, the others, oldest first
	unsorted bool      // order has to be sorted
	nextRank uint64
	swept    time.Time
	scratch  []*Entry
	block    []Entry        // memory for the entries of a request without a session
	index    map[key]*Entry // nil without a session
}

func (p *partitions) at(i int) *Entry { return p.order[i] }

func (p *partitions) size() int { return len(p.order) + p.aside.Len() }

// fill makes the set from a full request. Without index a partition that is asked for twice is there twice.
func (p *partitions) fill(topics []kmsg.FetchRequestTopic, indexed bool) {
	n := 0
	for i := range topics {
		n += len(topics[i].Partitions)
	}
	p.order = make([]*Entry, 0, n)
	if indexed {
		p.index = make(map[key]*Entry, n)
	} else {
		p.block = make([]Entry, n)
	}
	p.merge(topics)
}

// merge adds the partitions of a request and takes over what it says of those that are there.
func (p *partitions) merge(topics []kmsg.FetchRequestTopic) {
	for i := range topics {
		t := &topics[i]
		k := key{topic: t.Topic, id: t.TopicID}
		for j := range t.Partitions {
			k.partition = t.Partitions[j].Partition
			e := p.index[k]
			if e == nil {
				e = p.add(k)
			}
			p.recall(e)
			e.request(&t.Partitions[j])
		}
	}
	p.sort()
}

func (p *partitions) add(k key) (e *Entry) {
	if p.index == nil {
		e, p.block = &p.block[0], p.block[1:]
	} else {
		e = new(Entry)
		p.index[k] = e
	}
	e.Partition = Partition{Topic: k.topic, TopicID: k.id, Partition: k.partition}
	e.highWatermark, e.lastStable, e.logStart = unknown, unknown, unknown
	p.pushBack(e)
	return e
}

func (p *partitions) pushBack(e *Entry) {
	e.rank = p.nextRank
	p.nextRank++
	p.order = append(p.order, e)
}

// request takes over what a request says of the partition.
func (e *Entry) request(r *kmsg.FetchRequestTopicPartition) {
	e.FetchOffset = r.FetchOffset
	e.CurrentLeaderEpoch = r.CurrentLeaderEpoch
	e.LastFetchedEpoch = r.LastFetchedEpoch
	e.LogStartOffset = r.LogStartOffset
	e.MaxBytes = r.PartitionMaxBytes
	e.HighWatermark = r.HighWatermark
	e.ReadOffset = readOffset(r)
}

func readOffset(r *kmsg.FetchRequestTopicPartition) int64 {
	switch value := protocol.Tagged(&r.UnknownTags, protocol.ReadOffsetTag); len(value) {
	case 0:
		return r.FetchOffset
	case 8:
		return int64(binary.BigEndian.Uint64(value))
	}
	return -1
}

// forget removes partitions. Unknown ones are passed over.
func (p *partitions) forget(topics []kmsg.FetchRequestForgottenTopic) {
	if len(topics) == 0 {
		return
	}
	for i := range topics {
		k := key{topic: topics[i].Topic, id: topics[i].TopicID}
		for _, k.partition = range topics[i].Partitions {
			if e := p.index[k]; e != nil {
				delete(p.index, k)
				p.recall(e)
				e.forgotten = true
			}
		}
	}
	p.order = slices.DeleteFunc(p.order, func(e *Entry) bool { return e.forgotten })
	p.sort()
}

// rotate moves the partitions that had records behind all that had none, so that a busy one does not keep the others
// from being read. It also takes those out of the order that have just been set aside.
func (p *partitions) rotate() {
	answered := p.scratch[:0]
	p.order = slices.DeleteFunc(p.order, func(e *Entry) bool {
		if e.answered {
			answered = append(answered, e)
		}
		return e.answered || e.watch != nil
	})
	for _, e := range answered {
		e.answered = false
		p.pushBack(e)
	}
	clear(answered)
	p.scratch = answered
}
