package sharefetch

import (
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/server/listeners"
	"gregor/internal/invariants"
	"gregor/log/diskturn"
	"gregor/wire"
)

// response is a ShareFetchResponse or a ShareAcknowledgeResponse, which has a subset of its fields. It has its own
// encoder because the records are file sections that never pass through memory.
type response struct {
	key          kmsg.Key
	throttle     int32 // milliseconds
	err          error
	lockDuration time.Duration
	partitions   []partitionResponse // sorted
	leaders      []listeners.Node    // that the hints of partitions name
}

type partitionResponse struct {
	*partitionRequest
	leader leaderhint.Leader
}

// refusal is the reply to a request that fails as a whole.
func refusal(req api.Request, err error) wire.Reply {
	return wire.Reply{Body: &response{key: kmsg.Key(req.Key), err: err}}
}

// reply builds the response, which takes over the records. It lists the partitions that have news, or are new to the
// session.
func (r *request) reply() wire.Reply {
	h := r.handler
	body := &response{key: kmsg.Key(r.req.Key), lockDuration: h.config.Groups.Share(r.turn.Group).LockDuration}
	hints := leaderhint.Hints{Brokers: h.config.Brokers, Conn: r.req.Conn}
	for i := range r.partitions {
		p := &r.partitions[i]
		if p.acknowledging || p.added || p.fetchErr != nil || len(p.acquired) > 0 {
			body.partitions = append(body.partitions, partitionResponse{p, p.currentLeader(&hints)})
			h.countDelivered(r.req, p)
		}
	}
	body.leaders = hints.Nodes
	return wire.Reply{Body: body, Mute: min(r.overQuota, body.lockDuration/throttlesPerLock)}
}

// throttlesPerLock limits a throttle to a small part of the lock's time, because the muted connection must carry the
// acknowledgements. The quota is kept by handing out no records; the throttle only tells the client why.
const throttlesPerLock = 30

// currentLeader returns the field CurrentLeader. Clients look at it only beside NOT_LEADER_OR_FOLLOWER, and then take
// anything but -1 for a hint. Kafka leaves it at zero otherwise.
func (p *partitionRequest) currentLeader(hints *leaderhint.Hints) leaderhint.Leader {
	notLeader := kerr.NotLeaderForPartition.Code
	if kafkaerr.Code(p.fetchErr) != notLeader && kafkaerr.Code(p.ackErr) != notLeader {
		return leaderhint.Leader{}
	}
	if leader, ok := hints.For(p.partition, notLeader); ok {
		return leader
	}
	return leaderhint.Leader{ID: -1, Epoch: -1}
}

// SetThrottle sets the throttle time of the response.
func (r *response) SetThrottle(millis int32) { r.throttle = millis }

// ErrorCodes returns the codes of all errors in the response, for a kafkaerr.Finder.
func (r *response) ErrorCodes() (codes []int16) {
	add := func(err error) {
		if err != nil {
			codes = append(codes, kafkaerr.Code(err))
		}
	}
	add(r.err)
	for _, p := range r.partitions {
		add(p.fetchErr)
		add(p.ackErr)
	}
	return codes
}

// Key implements wire.Body.
func (r *response) Key() int16 { return r.key.Int16() }

// Encode implements wire.Body. The payload takes over the records.
func (r *response) Encode(out *wire.Payload, version int16) {
	out.Buf = appendError(kbin.AppendInt32(out.Buf, r.throttle), r.err)
	if r.key == kmsg.ShareFetch || version >= 2 {
		out.Buf = kbin.AppendInt32(out.Buf, int32(r.lockDuration.Milliseconds()))
	}
	topics := 0
	for rest := r.partitions; len(rest) > 0; rest = rest[sameTopic(rest):] {
		topics++
	}
	out.Buf = kbin.AppendCompactArrayLen(out.Buf, topics)
	for rest := r.partitions; len(rest) > 0; {
		n := sameTopic(rest)
		out.Buf = kbin.AppendCompactArrayLen(append(out.Buf, rest[0].TopicID[:]...), n)
		for _, p := range rest[:n] {
			r.encodePartition(out, p)
		}
		out.Buf, rest = append(out.Buf, noTags), rest[n:]
	}
	out.Buf = append(leaderhint.AppendEndpoints(out.Buf, r.leaders), noTags)
}

// noTags ends a structure without tagged fields.
const noTags = 0

// sameTopic returns how many partitions at the start of the list belong to one topic.
func sameTopic(partitions []partitionResponse) int {
	n := 1
	for n < len(partitions) && partitions[n].TopicID == partitions[0].TopicID {
		n++
	}
	return n
}

func (r *response) encodePartition(out *wire.Payload, p partitionResponse) {
	b := kbin.AppendInt32(out.Buf, p.Index)
	if r.key == kmsg.ShareFetch {
		b = appendError(b, p.fetchErr)
	}
	b = appendError(b, p.ackErr)
	out.Buf = append(kbin.AppendInt32(kbin.AppendInt32(b, p.leader.ID), p.leader.Epoch), noTags)
	if r.key == kmsg.ShareFetch {
		p.records.encode(out)
		out.Buf = kbin.AppendCompactArrayLen(out.Buf, len(p.acquired))
		for _, a := range p.acquired {
			b = kbin.AppendInt64(kbin.AppendInt64(out.Buf, a.First), a.Last)
			out.Buf = append(kbin.AppendInt16(b, a.DeliveryCount), noTags)
		}
	}
	out.Buf = append(out.Buf, noTags)
}

// Sendfile takes no turns on the disk, so large batches are loaded first. Smaller ones were loaded with their headers.
// The records are acquired already, so what is missing after loadTime is read out of turn.
const (
	minLoaded = 128 << 10
	loadTime  = time.Second
)

func (r *records) encode(out *wire.Payload) {
	out.Buf = kbin.AppendUvarint(out.Buf, uint32(r.size)+1)
	for i, e := range r.extents {
		if e.size >= invariants.Threshold("loaded-share-fetch", minLoaded, 256) {
			r.disk.Load(diskturn.Consumers, r.slice.File, e.pos, int64(e.size), 0, time.Now().Add(loadTime))
		}
		section := wire.Section{Source: r.slice.File, Off: e.pos, Len: e.size, Owner: &r.slice}
		if i == len(r.extents)-1 {
			section.Release = r.slice.Release
		}
		out.Add(section)
	}
}

func appendError(b []byte, err error) []byte {
	return kbin.AppendCompactNullableString(kbin.AppendInt16(b, kafkaerr.Code(err)), kafkaerr.Message(err))
}
