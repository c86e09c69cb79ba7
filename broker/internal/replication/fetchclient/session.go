package fetchclient

import (
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// The first versions of Fetch that have a feature.
const (
	TopicIDVersion       = 13
	highWatermarkVersion = 18
)

// NoHighWatermark is the default of the field in Fetch 18. No leader's high watermark is above it.
const NoHighWatermark = math.MaxInt64

// rejoinShare is the share of a session, as one in so many partitions, from which a full request is used to get
// responses for them. It saves a round, and costs at most this factor more.
const rejoinShare = 8

// Position is what a request says about a partition.
type Position struct {
	Offset        int64
	LastEpoch     int32
	LogStart      int64
	HighWatermark int64
	// ReadOffset is where to read instead of at Offset, or 0. Only a leader that has sent protocol.BacklogTag knows it.
	ReadOffset int64
}

// Partition is a pointer to a struct that embeds an Entry.
type Partition interface {
	comparable
	entry() *Entry
}

// Entry is the session's part of a partition.
type Entry struct {
	TopicID  [16]byte // zero if the topic is fetched by name
	At       Position
	ServedIn int64 // the last round that brought records

	topic              string
	index, leaderEpoch int32
	sent               Position
	queued             bool // it is in Session.changed
	rejoins            bool // the leader has to forget it before it is named again
}

// NewEntry returns the entry of a partition that is fetched under the given leader epoch.
func NewEntry(topic string, topicID [16]byte, index, leaderEpoch int32) Entry {
	return Entry{TopicID: topicID, topic: topic, index: index, leaderEpoch: leaderEpoch}
}

func (e *Entry) entry() *Entry { return e }

// key names a partition as the version of the session does: by the topic's name or by its id.
type key struct {
	topic   string
	topicID [16]byte
	index   int32
}

// Session is the client's side of an incremental fetch session (KIP-227). After the first request, which names all
// partitions, the work for a request is proportional to the partitions that have changed. The zero value is empty.
type Session[P Partition] struct {
	id      int32
	epoch   int32 // of the next request; 0 makes it a full one
	version int16

	wanted  map[P]struct{}
	held    map[key]P // what the leader has after the last request
	changed []P       // Put or removed since then
}

// Put adds a partition or moves it to a new position. If needsResponse is set, one of the next two responses will
// include it.
func (s *Session[P]) Put(p P, at Position, needsResponse bool) {
	if s.wanted == nil {
		s.wanted = map[P]struct{}{}
	}
	e := p.entry()
	e.At = at
	s.wanted[p] = struct{}{}
	s.queue(p)
	// A leader leaves out a partition about which it has said everything before, even if that response was useless.
	e.rejoins = e.rejoins || needsResponse && s.holds(s.key(e))
	if s.version >= TopicIDVersion && e.TopicID == [16]byte{} {
		s.Restart()
	}
}

// Remove takes a partition out, if it is there.
func (s *Session[P]) Remove(p P) {
	if s.Has(p) {
		delete(s.wanted, p)
		s.queue(p)
	}
}

// Len returns the number of partitions.
func (s *Session[P]) Len() int { return len(s.wanted) }

// All iterates over the partitions, which may be removed meanwhile.
func (s *Session[P]) All() iter.Seq[P] { return maps.Keys(s.wanted) }

// Changed reports whether the next request has something to tell.
func (s *Session[P]) Changed() bool { return len(s.changed) > 0 }

func (s *Session[P]) holds(k key) bool {
	_, ok := s.held[k]
	return ok
}

// Has reports whether a partition is being fetched.
func (s *Session[P]) Has(p P) bool {
	_, ok := s.wanted[p]
	return ok
}

func (s *Session[P]) queue(p P) {
	if e := p.entry(); !e.queued && s.epoch != 0 {
		e.queued = true
		s.changed = append(s.changed, p)
	}
}

// Restart makes the next request a full one, which replaces the leader's session.
func (s *Session[P]) Restart() { s.epoch = 0 }

// Advance follows a successful response. A leader that has no room for a session responds with id 0.
func (s *Session[P]) Advance(id int32) {
	s.id = id
	switch {
	case id == 0:
		s.epoch = 0
	case s.epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.epoch++
	}
}

func (s *Session[P]) key(e *Entry) key {
	if s.version >= TopicIDVersion {
		return key{topicID: e.TopicID, index: e.index}
	}
	return key{topic: e.topic, index: e.index}
}

// Find returns the partition that a response means, or nil if it is not being fetched.
func (s *Session[P]) Find(t *kmsg.FetchResponseTopic, index int32) (none P) {
	if p := s.held[key{t.Topic, t.TopicID, index}]; s.Has(p) {
		return p
	}
	return none
}

// Fill sets the version, the session and the partitions of the next request. Partitions that rejoin stay in changed.
func (s *Session[P]) Fill(req *kmsg.FetchRequest, newest int16, partitionMaxBytes int32) {
	list, rejoining := s.changed, 0
	for _, p := range list {
		e := p.entry()
		if e.queued = false; e.rejoins && s.Has(p) {
			rejoining++
		}
	}
	if rejoining > 0 && rejoining*rejoinShare >= len(s.wanted) {
		s.Restart()
	}
	if s.epoch == 0 {
		list = slices.AppendSeq(list[:0], maps.Keys(s.wanted))
		s.held = make(map[key]P, len(list))
		s.version = newest
		if slices.ContainsFunc(list, func(p P) bool { return p.entry().TopicID == [16]byte{} }) {
			s.version = min(newest, TopicIDVersion-1)
		}
	}
	req.Version, req.SessionID, req.SessionEpoch = s.version, s.id, s.epoch

	// The leader serves partitions in order until the response is full, so those that have waited longest go first.
	slices.SortFunc(list, func(p, q P) int {
		a, b := p.entry(), q.entry()
		return cmp.Or(cmp.Compare(a.ServedIn, b.ServedIn), cmp.Compare(a.topic, b.topic),
			cmp.Compare(a.index, b.index))
	})
	later := list[:0]
	for _, p := range list {
		e := p.entry()
		k, rejoins := s.key(e), e.rejoins && s.epoch != 0
		e.rejoins = false
		switch wanted, held := s.Has(p), s.held[k] == p; {
		case wanted && rejoins:
			if s.holds(k) { // it may be the partition of the previous leader epoch
				delete(s.held, k)
				e.forgetIn(req)
			}
			e.queued, later = true, append(later, p)
		case wanted && (!held || e.At != e.sent):
			s.held[k], e.sent = p, e.At
			e.AddTo(req, partitionMaxBytes)
		case !wanted && held:
			delete(s.held, k)
			e.forgetIn(req)
		}
	}
	clear(list[len(later):])
	s.changed = later
}

// AddTo names the partition in a request whose version is set.
func (e *Entry) AddTo(req *kmsg.FetchRequest, maxBytes int32) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != e.topic {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: e.topic, TopicID: e.TopicID})
	}
	entry := kmsg.FetchRequestTopicPartition{
		Partition:          e.index,
		CurrentLeaderEpoch: e.leaderEpoch,
		FetchOffset:        e.At.Offset,
		LastFetchedEpoch:   e.At.LastEpoch,
		LogStartOffset:     e.At.LogStart,
		PartitionMaxBytes:  maxBytes,
		HighWatermark:      NoHighWatermark,
	}
	if req.Version >= highWatermarkVersion { // kmsg would also write it at older versions, which Kafka rejects
		entry.HighWatermark = e.At.HighWatermark
	}
	if e.At.ReadOffset > 0 {
		entry.UnknownTags.Set(protocol.ReadOffsetTag, binary.BigEndian.AppendUint64(nil, uint64(e.At.ReadOffset)))
	}
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, entry)
}

func (e *Entry) forgetIn(req *kmsg.FetchRequest) {
	topics := req.ForgottenTopics
	if n := len(topics); n == 0 || topics[n-1].Topic != e.topic || topics[n-1].TopicID != e.TopicID {
		topics = append(topics, kmsg.FetchRequestForgottenTopic{Topic: e.topic, TopicID: e.TopicID})
	}
	t := &topics[len(topics)-1]
	t.Partitions = append(t.Partitions, e.index)
	req.ForgottenTopics = topics
}
