package follower

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The first versions of Fetch that have a feature.
const (
	divergingEpochVersion = 12
	topicIDVersion        = 13
	replicaStateVersion   = 15
	highWatermarkVersion  = 18
)

// noHighWatermark is the default of the field in Fetch 18. No leader's high watermark is above it.
const noHighWatermark = math.MaxInt64

// rejoinShare is the share of a session, as one in so many partitions, from which a full request is used to get
// responses for them. It saves a round, and costs at most this factor more.
const rejoinShare = 8

// position is what a request says about a partition.
type position struct {
	offset        int64
	lastEpoch     int32
	logStart      int64
	highWatermark int64
}

// sessionEntry is the session's part of a partition.
type sessionEntry struct {
	topicID  [16]byte // zero if the topic is fetched by name
	at, sent position
	queued   bool  // it is in session.changed
	rejoins  bool  // the leader has to forget it before it is named again
	servedIn int64 // the last round that brought records
}

// key names a partition as the version of the session does: by the topic's name or by its id.
type key struct {
	topic   string
	topicID [16]byte
	index   int32
}

// session is the client's side of an incremental fetch session (KIP-227). After the first request, which names all
// partitions, the work for a request is proportional to the partitions that have changed.
type session struct {
	id      int32
	epoch   int32 // of the next request; 0 makes it a full one
	version int16

	wanted  set
	held    map[key]*partition // what the leader has after the last request
	changed []*partition       // put or removed since then
}

// put adds a partition or moves it to a new position. If needsResponse is set, one of the next two responses will
// include it.
func (s *session) put(p *partition, at position, needsResponse bool) {
	p.at = at
	s.wanted[p] = struct{}{}
	s.queue(p)
	// A leader leaves out a partition about which it has said everything before, even if that response was useless.
	p.rejoins = p.rejoins || needsResponse && s.held[s.key(p)] != nil
	if s.version >= topicIDVersion && p.topicID == [16]byte{} {
		s.restart()
	}
}

func (s *session) remove(p *partition) {
	if s.has(p) {
		delete(s.wanted, p)
		s.queue(p)
	}
}

func (s *session) has(p *partition) bool {
	_, ok := s.wanted[p]
	return ok
}

func (s *session) queue(p *partition) {
	if !p.queued && s.epoch != 0 {
		p.queued = true
		s.changed = append(s.changed, p)
	}
}

// restart makes the next request a full one, which replaces the leader's session.
func (s *session) restart() { s.epoch = 0 }

// advance follows a successful response. A leader that has no room for a session responds with id 0.
func (s *session) advance(id int32) {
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

func (s *session) key(p *partition) key {
	if s.version >= topicIDVersion {
		return key{topicID: p.topicID, index: p.Index}
	}
	return key{topic: p.Topic.Name, index: p.Index}
}

// find returns the partition that a response means, or nil if it is not being fetched.
func (s *session) find(t *kmsg.FetchResponseTopic, index int32) *partition {
	if p := s.held[key{t.Topic, t.TopicID, index}]; s.has(p) {
		return p
	}
	return nil
}

// fill sets the version, the session and the partitions of the next request. Partitions that rejoin stay in changed.
func (s *session) fill(req *kmsg.FetchRequest, newest int16, partitionMaxBytes int32) {
	list, rejoining := s.changed, 0
	for _, p := range list {
		if p.queued = false; p.rejoins && s.has(p) {
			rejoining++
		}
	}
	if rejoining > 0 && rejoining*rejoinShare >= len(s.wanted) {
		s.restart()
	}
	if s.epoch == 0 {
		list = slices.AppendSeq(list[:0], maps.Keys(s.wanted))
		s.held = make(map[key]*partition, len(list))
		s.version = newest
		if slices.ContainsFunc(list, func(p *partition) bool { return p.topicID == [16]byte{} }) {
			s.version = min(newest, topicIDVersion-1)
		}
	}
	req.Version, req.SessionID, req.SessionEpoch = s.version, s.id, s.epoch

	// The leader serves partitions in order until the response is full, so those that have waited longest go first.
	slices.SortFunc(list, func(a, b *partition) int {
		return cmp.Or(cmp.Compare(a.servedIn, b.servedIn), cmp.Compare(a.Topic.Name, b.Topic.Name),
			cmp.Compare(a.Index, b.Index))
	})
	later := list[:0]
	for _, p := range list {
		k, rejoins := s.key(p), p.rejoins && s.epoch != 0
		p.rejoins = false
		switch wanted, held := s.has(p), s.held[k] == p; {
		case wanted && rejoins:
			if s.held[k] != nil { // it may be the partition of the previous leader epoch
				delete(s.held, k)
				forgetPartition(req, p)
			}
			p.queued, later = true, append(later, p)
		case wanted && (!held || p.at != p.sent):
			s.held[k], p.sent = p, p.at
			addPartition(req, p, partitionMaxBytes)
		case !wanted && held:
			delete(s.held, k)
			forgetPartition(req, p)
		}
	}
	clear(list[len(later):])
	s.changed = later
}

func addPartition(req *kmsg.FetchRequest, p *partition, maxBytes int32) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic.Name {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Topic.Name, TopicID: p.topicID})
	}
	entry := kmsg.FetchRequestTopicPartition{
		Partition:          p.Index,
		CurrentLeaderEpoch: p.epoch,
		FetchOffset:        p.at.offset,
		LastFetchedEpoch:   p.at.lastEpoch,
		LogStartOffset:     p.at.logStart,
		PartitionMaxBytes:  maxBytes,
		HighWatermark:      noHighWatermark,
	}
	if req.Version >= highWatermarkVersion { // kmsg would also write it at older versions, which Kafka rejects
		entry.HighWatermark = p.at.highWatermark
	}
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, entry)
}

func forgetPartition(req *kmsg.FetchRequest, p *partition) {
	topics := req.ForgottenTopics
	if n := len(topics); n == 0 || topics[n-1].Topic != p.Topic.Name || topics[n-1].TopicID != p.topicID {
		topics = append(topics, kmsg.FetchRequestForgottenTopic{Topic: p.Topic.Name, TopicID: p.topicID})
	}
	t := &topics[len(topics)-1]
	t.Partitions = append(t.Partitions, p.Index)
	req.ForgottenTopics = topics
}
