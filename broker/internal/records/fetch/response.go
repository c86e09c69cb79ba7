package fetch

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/server/listeners"
	"gregor/internal/protocol"
	"gregor/wire"
)

// response is a FetchResponse of versions 0 to 18. It has its own encoder because the records are file sections that
// never pass through memory. TestFetchBody compares every version with kmsg.
type response struct {
	errorCode int16 // v7+; before, it is repeated in every partition
	sessionID int32 // v7+
	throttle  int32 // v1+, milliseconds
	// committed is set for a read_committed client, which gets the list of aborted transactions.
	committed bool
	// parts are in response order. Consecutive partitions of a topic are grouped.
	parts []*partitionFetch
	// leaders are the brokers that the hints of parts name; v16+.
	leaders []listeners.Node
	// backlog adds protocol.BacklogTag; v12+.
	backlog bool
}

// SetThrottle sets the throttle time of the response.
func (r *response) SetThrottle(millis int32) { r.throttle = millis }

// ErrorCodes returns the codes of all errors in the response, for a kafkaerr.Finder.
func (r *response) ErrorCodes() (codes []int16) {
	if r.errorCode != 0 {
		codes = append(codes, r.errorCode)
	}
	for _, p := range r.parts {
		if p.errorCode != 0 {
			codes = append(codes, p.errorCode)
		}
	}
	return codes
}

// Results returns the result of each partition, for a kafkaerr.Finder.
func (r *response) Results() []kafkaerr.Result {
	all := append(make([]kafkaerr.Result, 0, 1+len(r.parts)),
		kafkaerr.Result{Code: r.errorCode, Partition: kafkaerr.NoPartition})
	for _, p := range r.parts {
		result := kafkaerr.Result{Code: p.errorCode, Topic: p.Topic, Partition: p.Partition.Partition}
		if p.topic != nil { // the request may have only its id
			result.Topic = p.topic.Name
		}
		all = append(all, result)
	}
	return all
}

// Key implements wire.Body.
func (*response) Key() int16 { return 1 }

// Encode implements wire.Body. The payload takes over the slices.
func (r *response) Encode(p *wire.Payload, version int16) {
	e := encoder{p: p, version: version, flexible: version >= 12, committed: r.committed}
	if version >= 1 {
		p.Buf = kbin.AppendInt32(p.Buf, r.throttle)
	}
	if version >= 7 {
		p.Buf = kbin.AppendInt16(p.Buf, r.errorCode)
		p.Buf = kbin.AppendInt32(p.Buf, r.sessionID)
	}
	topics := 0
	for i := range r.parts {
		if i == 0 || !r.parts[i].sameTopic(r.parts[i-1]) {
			topics++
		}
	}
	e.arrayLen(topics)
	for i := 0; i < len(r.parts); {
		n := 1
		for i+n < len(r.parts) && r.parts[i+n].sameTopic(r.parts[i]) {
			n++
		}
		e.topic(r.parts[i : i+n])
		i += n
	}
	e.responseTags(r)
}

// encoder writes the parts of a FetchResponse at one version.
type encoder struct {
	p         *wire.Payload
	version   int16
	flexible  bool
	committed bool
}

func (e *encoder) arrayLen(n int) {
	if e.flexible {
		e.p.Buf = kbin.AppendCompactArrayLen(e.p.Buf, n)
	} else {
		e.p.Buf = kbin.AppendArrayLen(e.p.Buf, n)
	}
}

// tags ends a structure without tagged fields.
func (e *encoder) tags() {
	if e.flexible {
		e.p.Buf = append(e.p.Buf, 0)
	}
}

func (e *encoder) topic(parts []*partitionFetch) {
	switch {
	case e.version >= topicIDVersion:
		e.p.Buf = append(e.p.Buf, parts[0].TopicID[:]...)
	case e.flexible:
		e.p.Buf = kbin.AppendCompactString(e.p.Buf, parts[0].Topic)
	default:
		e.p.Buf = kbin.AppendString(e.p.Buf, parts[0].Topic)
	}
	e.arrayLen(len(parts))
	for _, p := range parts {
		e.part(p)
	}
	e.tags()
}

func (e *encoder) part(f *partitionFetch) {
	b := kbin.AppendInt32(e.p.Buf, f.Partition.Partition)
	b = kbin.AppendInt16(b, f.errorFor(e.version))
	b = kbin.AppendInt64(b, f.highWatermark)
	if e.version >= 4 {
		b = kbin.AppendInt64(b, f.lastStable)
	}
	if e.version >= 5 {
		b = kbin.AppendInt64(b, f.logStart)
	}
	if e.version >= 4 {
		b = e.appendAborted(b, f)
	}
	if e.version >= rackVersion {
		preferred := int32(-1)
		if f.redirected {
			preferred = f.preferred
		}
		b = kbin.AppendInt32(b, preferred)
	}
	if size := f.size() + len(f.emptyBatch); e.flexible {
		b = kbin.AppendUvarint(b, uint32(size)+1)
	} else {
		b = kbin.AppendInt32(b, int32(size))
	}
	e.p.Buf = append(b, f.emptyBatch...)
	switch {
	case f.converted != nil:
		c := f.converted
		e.p.Add(wire.Section{Stream: c, Source: c.slice.File, Len: c.size, Release: c.release})
	case f.copied != nil:
		e.p.Buf = append(e.p.Buf, f.copied...)
	case f.slice.Size > 0:
		s := &f.slice
		e.p.Add(wire.Section{Source: s.File, Off: s.Pos, Len: s.Size, Release: s.Release, Owner: s})
	}
	e.partTags(f)
}

// appendAborted writes the aborted transactions, or null for a read_uncommitted client. Those of each producer are in
// order.
func (e *encoder) appendAborted(b []byte, f *partitionFetch) []byte {
	list, null := f.aborted, !e.committed || f.diverging
	if f.errorCode != 0 {
		// At either isolation level Kafka sends an empty list for an unknown or denied partition, and otherwise null.
		null = f.errorCode != kerr.UnknownTopicOrPartition.Code && f.errorCode != kerr.UnknownTopicID.Code &&
			f.errorCode != kerr.TopicAuthorizationFailed.Code
	}
	if e.flexible {
		b = kbin.AppendCompactNullableArrayLen(b, len(list), null)
	} else {
		b = kbin.AppendNullableArrayLen(b, len(list), null)
	}
	for i := range list {
		b = kbin.AppendInt64(b, list[i].ProducerID)
		b = kbin.AppendInt64(b, list[i].FirstOffset)
		if e.flexible {
			b = append(b, 0) // no tags
		}
	}
	return b
}

// partTags writes the tagged fields of a partition: the diverging epoch, with an error the current leader, or else
// those for a follower.
func (e *encoder) partTags(f *partitionFetch) {
	b := e.p.Buf
	switch {
	case !e.flexible:
		return
	case f.hinted:
		const tag, size = 1, 4 + 4 + 1 // id, epoch, no tags
		b = append(b, 1, tag, size)
		b = kbin.AppendInt32(b, f.leader.ID)
		b = kbin.AppendInt32(b, f.leader.Epoch)
	case f.diverging:
		const tag, size = 0, 4 + 8 + 1 // epoch, end offset, no tags
		b = append(b, 1, tag, size)
		b = kbin.AppendInt32(b, f.endEpoch)
		b = kbin.AppendInt64(b, f.endOffset)
	default:
		e.p.Buf = appendFollowerTags(b, f)
		return
	}
	e.p.Buf = append(b, 0) // no tags in the field
}

func appendFollowerTags(b []byte, f *partitionFetch) []byte {
	count := len(b)
	b = append(b, 0)
	if below := f.followed.expiredBelow; below > 0 && f.size() > 0 {
		b[count]++
		b = appendTag(b, protocol.ExpiredBelowTag, kbin.AppendInt64(nil, below))
	}
	if below := f.followed.trimmedBelow; below > 0 {
		b[count]++
		b = appendTag(b, protocol.TrimmedBelowTag, kbin.AppendInt64(nil, below))
	}
	return b
}

// responseTags ends the response with its tagged fields.
func (e *encoder) responseTags(r *response) {
	if !e.flexible {
		return
	}
	count := len(e.p.Buf)
	b := append(e.p.Buf, 0)
	if e.version >= endpointsVersion && len(r.leaders) > 0 {
		const endpointsTag = 0
		b[count]++
		b = appendTag(b, endpointsTag, leaderhint.AppendEndpoints(nil, r.leaders))
	}
	if r.backlog {
		b[count]++
		b = appendTag(b, protocol.BacklogTag, []byte{1})
	}
	e.p.Buf = b
}

func appendTag(b []byte, tag uint32, value []byte) []byte {
	b = kbin.AppendUvarint(b, tag)
	b = kbin.AppendUvarint(b, uint32(len(value)))
	return append(b, value...)
}
