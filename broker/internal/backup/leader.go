package backup

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/log"
	"gregor/log/batch"
)

// The controller's questions to the leaders.
const (
	storeLogQuestion relay.Question[storeLogRequest, logPart] = "backup.log"
	tieredQuestion   relay.Question[struct{}, []Tiered]       = "backup.tiered"
)

// readerID stands for the backup where a log expects the id of a replica that copies it.
const readerID = -100

type storeLogRequest struct {
	Number int64 `json:"number"`
	// Previous has LeaderEpoch -1 if there is no part to go on from.
	Previous logPart `json:"previous"`
}

// answer lets f answer this broker, and those that have CLUSTER_ACTION.
func answer[In, Out any](c Config, q relay.Question[In, Out], f func(context.Context, In) (Out, error)) {
	relay.AnswerLocally(c.Asking, q, func(ctx context.Context, _ api.Request, in In) (Out, error) { return f(ctx, in) })
	relay.AnswerBrokers(c.Questions, q, f)
}

func (s *Service) describeTiered(_ context.Context, _ struct{}) (led []Tiered, err error) {
	if s.Status().Scope == "" { // the controller may be of a release that sends no notices
		s.noticed.Store(&notice{Status: Status{Scope: config.ScopeTiered}})
	}
	for _, t := range s.config.Catalog.Unsorted() {
		c := t.Config()
		if !c.RemoteStorageEnable {
			continue
		}
		var one Tiered
		one.Topic, one.TopicID = t.Name, controller.FormatID(t.ID)
		one.RetentionMs, one.RetentionBytes = retentionOf(c)
		for _, p := range t.Partitions() {
			if p.Log != nil && p.CheckLeader() == nil {
				one.Index, one.LocalStart, one.LogStart = p.Index, p.Log.LocalStart(), p.Log.StartOffset()
				led = append(led, one)
			}
		}
	}
	return led, nil
}

// storeLog stores the part of a partition that this broker leads. If it can, it reads only the records that are new.
func (s *Service) storeLog(ctx context.Context, in storeLogRequest) (none logPart, err error) {
	previous := in.Previous
	if !slices.Contains(stateTopics(), previous.Topic) && previous.Topic != systemtopic.Transactions {
		return none, fmt.Errorf("topic %q is no part of a backup", previous.Topic)
	}
	s.storing.Lock()
	defer s.storing.Unlock()
	p, err := replica.Leader(s.config.Catalog.ByName(previous.Topic), previous.Index, replica.NoEpoch)
	if err != nil {
		return none, err
	}
	epoch := p.LeaderEpoch()
	if p.EndIsUnconfirmed() {
		return none, fmt.Errorf("the new leader of %s does not know yet which records are committed", p.ID())
	}
	span := committed.Readable(p.Log, committed.ReadCommitted)
	next := logPart{Partition: previous.Partition, Key: previous.Key, Start: span.From, End: span.To, LeaderEpoch: epoch}
	if next == previous || span.To == 0 && previous.Key != "" { // a log that was lost must not take its backup along
		return previous, nil
	}
	var records []Record
	if canContinue(p.Log, previous, next) {
		if records, err = s.objects.readRecords(ctx, previous.Key); unusable(err) {
			previous.Key = ""
		} else if span.From = previous.End; err != nil {
			return none, err
		}
	}
	p.Log.Purged(readerID, span.From, 0) // keeps the tombstones that are still to be read
	if records, err = compact(ctx, records, p.Log, span); err != nil {
		return none, err
	}
	if err := cmp.Or(p.CheckLeader(), p.CheckEpoch(epoch)); err != nil {
		return none, err
	}
	next.Key, err = s.objects.writePart(ctx, in.Number, encodeRecords(records), previous.Key)
	return next, err
}

// canContinue reports whether the log has only grown since a part was made, and still has all later tombstones.
func canContinue(l *log.Log, previous, next logPart) bool {
	purged, _ := l.Purged(readerID, previous.End, 0)
	return previous.LeaderEpoch == next.LeaderEpoch && previous.Start == next.Start &&
		purged <= previous.End && previous.End <= next.End
}

// compact applies a span of a log to earlier records. It returns the last value of each key, in the order of the log.
func compact(ctx context.Context, earlier []Record, l *log.Log, span committed.Span) ([]Record, error) {
	type entry struct {
		Record
		order int64
	}
	last := make(map[string]*entry, len(earlier))
	for i, r := range earlier {
		r.Value = slices.Clip(r.Value)
		last[string(r.Key)] = &entry{r, int64(i - len(earlier))}
	}
	var reader committed.Reader
	defer reader.Release()
	var r batch.Record
	for reader.Forward(l, span, committed.ReadCommitted); ctx.Err() == nil && reader.NextBatch(); {
		for reader.NextRecord(&r) {
			if r.Value == nil {
				delete(last, string(r.Key))
				continue
			}
			e := last[string(r.Key)]
			if e == nil {
				e = &entry{Record: Record{Key: bytes.Clone(r.Key)}}
				last[string(r.Key)] = e
			}
			e.Timestamp, e.Value, e.order = r.Timestamp, append(e.Value[:0], r.Value...), r.Offset
		}
	}
	records := make([]Record, 0, len(last))
	for _, e := range slices.SortedFunc(maps.Values(last), func(a, b *entry) int { return cmp.Compare(a.order, b.order) }) {
		records = append(records, e.Record)
	}
	return records, cmp.Or(ctx.Err(), reader.Err())
}
