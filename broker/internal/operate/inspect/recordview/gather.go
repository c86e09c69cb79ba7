package recordview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// gathered is one step on all leaders.
type gathered struct {
	protocol.Gaps
	records    []protocol.Record // in the order of reading
	partitions []progress        // by number
	bytes      int64
	exhausted  bool
	notJSON    bool
	opaque     protocol.OpaqueKeys
	unordered  bool
	busy       time.Duration // of the broker that took longest
}

// gather has each leader take a step in its partitions, and merges the results.
func gather(ctx context.Context, c relay.Caller, l layout, in stepRequest) (gathered, error) {
	in.Topic = l.Topic
	byLeader := make(map[int32][]position)
	for _, at := range in.Partitions {
		leader := l.Leaders[at.Partition]
		byLeader[leader] = append(byLeader[leader], at)
	}
	var out gathered
	for _, at := range byLeader[replica.NoLeader] {
		out.partitions = append(out.partitions, failed([]position{at}, l.noLeader(at.Partition))...)
	}
	delete(byLeader, replica.NoLeader)

	leaders := slices.Sorted(maps.Keys(byLeader))
	replies, silent, err := relay.AskEach(ctx, c, leaders, in.question(), func(id int32) stepRequest {
		own := in
		own.Partitions = byLeader[id]
		return own
	})
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return gathered{}, err
	}
	for _, s := range silent {
		out.partitions = append(out.partitions, failed(byLeader[s.Broker], s)...)
	}
	selected := newSelection(in)
	for i := range replies {
		reply := &replies[i]
		// A broker that has ignored PackedRecords may have more matches that are newer than those of the others.
		if records := reply.Value.Records; in.PackedRecords > 0 && !reply.Value.Packed && len(records) == in.Records {
			reply.Value.endAt(records[len(records)-1].Rank)
		}
		selected.take(reply.Value.Records)
		out.partitions = append(out.partitions, reply.Value.Partitions...)
		out.bytes += reply.Value.Bytes
		out.exhausted = out.exhausted || reply.Value.Exhausted
		out.notJSON = out.notJSON || reply.Value.NotJSON
		out.opaque.Add(opaqueKeysOf(in, reply.Broker, reply.Value))
		out.busy = max(out.busy, reply.Value.Busy)
		out.unordered = out.unordered || reply.Value.Unordered
	}
	for _, reply := range replies {
		if frontier := reply.Value.Frontier; frontier != nil {
			selected.dropAfter(*frontier)
		}
	}
	selected.putBack(out.partitions)
	slices.SortFunc(out.partitions, func(a, b progress) int { return cmp.Compare(a.Partition, b.Partition) })

	out.records = make([]protocol.Record, len(selected.records))
	for i := range selected.records {
		out.records[i] = selected.records[i].Record
	}
	out.Gaps = protocol.Gaps{Unavailable: []protocol.Unavailable{}, Silent: silent}
	for _, p := range out.partitions {
		if k := kerr.TypedErrorForCode(p.Code); k != nil {
			out.Unavailable = append(out.Unavailable,
				protocol.Unavailable{Partition: p.Partition, Error: k.Message, Detail: p.Message})
		}
	}
	return out, nil
}

// positions returns where to go on in some partitions. Those that the cursor lacks begin at fallback.
func (c Cursor) positions(partitions []int32, fallback int64) []position {
	positions := make([]position, len(partitions))
	for i, partition := range partitions {
		offset, ok := c[partition]
		if !ok {
			offset = fallback
		}
		positions[i] = position{partition, offset}
	}
	return positions
}

// cursors returns the positions before and after the step. A partition that could not be opened stays where it was.
func (g gathered) cursors(from []position) (first, next Cursor) {
	first, next = make(Cursor, len(from)), make(Cursor, len(from))
	for _, at := range from {
		first[at.Partition], next[at.Partition] = at.Offset, at.Offset
	}
	for _, p := range g.partitions {
		if p.Opened {
			first[p.Partition], next[p.Partition] = p.First, p.Next
		}
	}
	return first, next
}

// held returns the number of offsets that open transactions keep from the reader.
func (g gathered) held() (offsets int64) {
	for _, p := range g.partitions {
		offsets += p.Held
	}
	return offsets
}
