package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// PurgeQuery asks a leader which tombstones and markers its cleaner has removed. See log.Log.Purged.
type PurgeQuery struct{ Position, Since int64 }

// PurgeReply is the leader's response to a PurgeQuery.
type PurgeReply struct {
	Below, Generation int64
	// JoinFrom is the lowest fetch offset with which a follower can join the ISR. Unlike the high watermark of a new
	// leader, it is above all committed records.
	JoinFrom int64
}

// AddTo adds the query to the tagged fields of a request's partition.
func (q PurgeQuery) AddTo(tags *kmsg.Tags) { setPurgeTag(tags, q.Position, q.Since) }

// ReadPurgeReply reads the tagged fields of a response's partition. It reports false if they have no reply.
func ReadPurgeReply(tags *kmsg.Tags) (r PurgeReply, ok bool) {
	ok = readPurgeTag(tags, &r.Below, &r.Generation, &r.JoinFrom)
	return r, ok
}

// ServePurgeQuery replies to a follower's query, if the tagged fields of the request have one. p must be a leader.
func (p *Partition) ServePurgeQuery(follower int32, request, response *kmsg.Tags) {
	var q PurgeQuery
	if readPurgeTag(request, &q.Position, &q.Since) && slices.Contains(p.Leadership().Replicas, follower) {
		below, generation := p.Log.Purged(follower, q.Position, q.Since)
		setPurgeTag(response, below, generation, max(p.Log.ReplicatedEnd(), p.endAtElection()))
	}
}

func setPurgeTag(tags *kmsg.Tags, fields ...int64) {
	var b []byte
	for _, field := range fields {
		b = kbin.AppendInt64(b, field)
	}
	tags.Set(protocol.PurgeTag, b)
}

func readPurgeTag(tags *kmsg.Tags, fields ...*int64) (ok bool) {
	tags.Each(func(tag uint32, value []byte) {
		if tag != protocol.PurgeTag {
			return
		}
		r := kbin.Reader{Src: value}
		for _, field := range fields {
			*field = r.Int64()
		}
		ok = r.Ok()
	})
	return ok
}
