package groupexplain

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/replication/wholelog"
)

// Lag includes aborted records, and some clients do not commit past those until a later record comes. An idle consumer
// would then look stuck. So where the next record is part of a transaction, its leader is asked for the next
// one that is not aborted.

// maxSkipped limits the batch headers that one question reads.
const maxSkipped = 10_000

const nextRecords = relay.Question[[]position, []lag.NextRecord]("groups.next_records")

type position struct {
	group.Partition
	Offset int64
}

// doubt is a partition of a group whose verdict may be due to aborted records.
type doubt struct {
	*groupview.Partition
	of *facts
}

// isResting reports whether an offset has not moved lately. The offsets of a share group always count as resting.
func (f *facts) isResting(p *groupview.Partition) bool {
	return f.since(f.commits[key(p)].Moved) >= stuckAfter/2
}

// abortedNotes explains why other places show more lag.
func (f *facts) abortedNotes() []string {
	if f.aborted == 0 {
		return nil
	}
	return []string{"Lists and metrics count " + prose.Count(f.aborted, "offset") + " of aborted transactions as lag."}
}

// skipAborted corrects the lag of such partitions.
func (c Config) skipAborted(ctx context.Context, caller relay.Caller, groups ...*facts) {
	doubtful := make(map[int32][]doubt) // by leader
	for _, f := range groups {
		for i := range f.view.Partitions {
			p := &f.view.Partitions[i]
			stored := c.partition(key(p))
			if stored == nil || !p.Transactional || !f.isResting(p) {
				continue
			}
			if leader := stored.Leadership().Leader; len(doubtful[leader]) < maxLookups {
				doubtful[leader] = append(doubtful[leader], doubt{p, f})
			}
			p.Millis, p.Next = nil, nil // until the leader has answered
		}
	}
	positions := func(leader int32) (list []position) {
		for _, p := range doubtful[leader] {
			list = append(list, position{key(p.Partition), *p.Offset})
		}
		return list
	}
	// After an error there are no replies, and the ages stay unknown.
	replies, silent, _ := relay.AskEach(ctx, caller, slices.Sorted(maps.Keys(doubtful)), nextRecords, positions)
	for _, f := range groups {
		f.silent = relay.JoinUnreachable(f.silent, silent)
	}
	for _, r := range replies {
		for i, next := range r.Value {
			switch p := doubtful[r.Broker][i]; {
			case !next.Known:
			case !next.Exists:
				p.of.aborted += *p.Records
				p.Records, p.Millis = new(int64), new(int64)
			default:
				p.Next = new(next.Offset)
				p.Millis = known(p.of.since(next.Timestamp).Milliseconds(), next.Timestamp >= 0)
			}
		}
	}
}

// answerNextRecords treats a topic that the sender may not describe like one that does not exist.
func (c Config) answerNextRecords(ctx context.Context, req api.Request, positions []position) ([]lag.NextRecord, error) {
	if len(positions) > maxLookups {
		return nil, kafkaerr.New(kerr.InvalidRequest, "%d partitions are too many; ask for at most %d",
			len(positions), maxLookups)
	}
	loading, cancel := context.WithTimeout(ctx, time.Second) // for tiered storage
	defer cancel()
	answers, budget := make([]lag.NextRecord, len(positions)), maxSkipped
	for i, at := range positions {
		p := c.partition(at.Partition)
		if p != nil && p.Log != nil && p.Leadership().IsLeader && req.May(api.Describe, api.Topic(at.Topic)) {
			answers[i] = lag.FindNextRecord(ctx, wholelog.Waiting(loading, p), at.Offset, &budget)
		}
	}
	return answers, nil
}
