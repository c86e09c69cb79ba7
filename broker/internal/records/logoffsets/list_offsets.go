package logoffsets

import (
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/leadcheck"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/wire"
)

// ListOffsets, versions 0 to 11. Version 0 has its own rules, in list_offsets_v0.go.
//
//   - A timestamp of 0 or more asks for the first record at or after that time. Negative timestamps have special
//     meanings; one that the version does not know is UNSUPPORTED_VERSION, even for a topic that does not exist.
//   - Consumers see offsets below the high watermark, or with read_committed below the last stable offset. Brokers and
//     debugging clients see the log end, and only the latter may ask a follower.
//   - With one replica, a lookup that depends on the end waits for the sync of acknowledged records.
//   - With several, a new leader may have a lower high watermark than its predecessor showed. Until it reaches the
//     start of the leader's epoch, a lookup that depends on the end is OFFSET_NOT_AVAILABLE (KIP-207).
//     So is a stable end that the next leader might not reach (see stableEndMayFall), and any end while this broker
//     may have been replaced because its disk hangs or it is in a controlled shutdown, or while it is being
//     moved or out of touch with the ISR, and the metadata does not confirm its leadership.
//   - If nothing is found, offset, timestamp and epoch are -1 and there is no error.
//   - A lookup that may need tiered storage runs on another goroutine, and is REQUEST_TIMED_OUT if the store is away.

// Special timestamps.
const (
	timeLatest        = -1
	timeEarliest      = -2
	timeMax           = -3 // KIP-734
	timeEarliestLocal = -4 // KIP-405
	timeLatestTiered  = -5 // KIP-1005
	timePendingUpload = -6 // KIP-1023
)

type (
	offsetQuery  = kmsg.ListOffsetsRequestTopicPartition
	offsetResult = kmsg.ListOffsetsResponseTopicPartition
)

func (h *Handler) handleListOffsets(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.ListOffsetsRequest)
	resp := kmsg.NewPtrListOffsetsResponse()
	limit := log.ToHighWatermark
	switch {
	case r.ReplicaID != consumerID:
		limit = log.ToLogEnd
	case r.IsolationLevel == 1:
		limit = log.ToLastStable
	}
	var duplicates map[topicPartition]bool
	if r.Version > 0 {
		duplicates = repeatedPartitions(r)
	}
	debugger := r.ReplicaID == debuggerID
	seen := api.SeenPartitions{}
	leads := &leadcheck.Check{Metadata: h.Metadata, OutOfTouch: h.OutOfTouch}
	var waits []syncbarrier.Wait
	var remote []func(context.Context)
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = in.Topic
		denied := req.Check(api.Describe, api.Topic(in.Topic))
		t := h.catalog.ByName(in.Topic)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			if r.Version == 0 && len(seen.Unseen(in.Topic, []int32{p.Partition})) == 0 {
				continue
			}
			if denied != nil {
				out.Partitions = append(out.Partitions, emptyResult(p, denied))
				continue
			}
			if duplicates[topicPartition{in.Topic, p.Partition}] {
				out.Partitions = append(out.Partitions, emptyResult(p, kerr.InvalidRequest))
				continue
			}
			lookup := offsetLookup{
				topic: t, in: p, version: r.Version, limit: limit, debugger: debugger,
				workspace: h.Workspace, mayBeReplaced: h.MayBeReplaced, leads: leads,
			}
			h.announce(req.Conn, lookup)
			var one offsetResult
			at := len(out.Partitions)
			w, unsynced := lookup.syncWait()
			switch {
			case lookup.mayNeedStore():
				var synced error
				w.Done = func(err error) { synced = err }
				remote = append(remote, func(ctx context.Context) { resp.Topics[i].Partitions[at] = lookup.result(ctx, synced) })
			case unsynced:
				w.Done = func(err error) { resp.Topics[i].Partitions[at] = lookup.result(ctx, err) }
			default:
				one = lookup.result(ctx, nil)
			}
			if unsynced {
				waits = append(waits, w)
			}
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	if len(waits) == 0 && len(remote) == 0 {
		return wire.Reply{Body: wire.Message(resp)}
	}
	barrier := syncbarrier.New(ctx, req, waits, min(syncbarrier.Timeout(r.TimeoutMillis), syncbarrier.MaxWait))
	if len(remote) == 0 {
		return barrier.Then(func() kmsg.Response { return resp })
	}
	pending := &pendingLookups{wake: req.Wake, barrier: barrier, response: resp, lookups: remote}
	pending.ctx, pending.cancel = context.WithTimeout(ctx, h.remoteTimeout(r))
	return api.Await(pending)
}

// announce calls BeforeLookup if the lookup is a consumer's, and this broker leads its partition.
func (h *Handler) announce(conn *wire.ConnInfo, l offsetLookup) {
	if h.BeforeLookup == nil || l.limit == log.ToLogEnd {
		return
	}
	if p, err := l.partition(); err == nil {
		h.BeforeLookup(conn, p)
	}
}

// offsetLookup is one partition of a ListOffsets request.
type offsetLookup struct {
	workspace *workspace.Pool
	topic     *replica.Topic
	in        *offsetQuery
	version   int16
	limit     log.ReadLimit
	debugger  bool

	mayBeReplaced func() bool
	leads         *leadcheck.Check
}

// partition returns the local replica to look at.
func (l offsetLookup) partition() (*replica.Partition, error) {
	if l.debugger {
		return findReplica(l.topic, l.in.Partition, l.in.CurrentLeaderEpoch)
	}
	return findLeader(l.topic, l.in.Partition, l.in.CurrentLeaderEpoch)
}

// syncWait reports whether acknowledged records that are not synced yet could change the result.
func (l offsetLookup) syncWait() (w syncbarrier.Wait, unsynced bool) {
	at := l.in.Timestamp
	if l.limit == log.ToLogEnd || !knownTimestamp(at, l.version) || at < 0 && at != timeLatest && at != timeMax {
		return w, false
	}
	p, err := l.partition()
	if err != nil {
		return w, false
	}
	end, unsynced := p.AcknowledgedEnd()
	return syncbarrier.Wait{Partition: p, End: end}, unsynced
}

// result looks the offset up, unless the wait for the sync ended with err.
func (l offsetLookup) result(ctx context.Context, err error) offsetResult {
	switch {
	case errors.Is(err, kerr.RequestTimedOut):
		return l.notAvailable()
	case err != nil:
		return emptyResult(l.in, err)
	case l.version == 0:
		return l.segmentOffsets(ctx)
	}
	return l.offset(ctx)
}

// notAvailable is the result while the high watermark is behind what clients may have seen. They retry.
func (l offsetLookup) notAvailable() offsetResult {
	if l.version < 5 {
		return emptyResult(l.in, kerr.LeaderNotAvailable)
	}
	return emptyResult(l.in, kerr.OffsetNotAvailable)
}

type topicPartition struct {
	topic     string
	partition int32
}

func repeatedPartitions(r *kmsg.ListOffsetsRequest) map[topicPartition]bool {
	var all []topicPartition
	for i := range r.Topics {
		for j := range r.Topics[i].Partitions {
			all = append(all, topicPartition{r.Topics[i].Topic, r.Topics[i].Partitions[j].Partition})
		}
	}
	return api.Duplicates(all, func(tp *topicPartition) topicPartition { return *tp })
}

// offset is the result for version 1 and later.
func (l offsetLookup) offset(ctx context.Context) offsetResult {
	at := l.in.Timestamp
	if !knownTimestamp(at, l.version) {
		return emptyResult(l.in, kerr.UnsupportedVersion)
	}
	p, err := l.partition()
	if err != nil {
		return emptyResult(l.in, err)
	}
	byTime := at != timeLatest && at != timeEarliest && at != timeEarliestLocal
	if byTime && l.topic.Config().Magic == 0 { // magic 0 has no timestamps
		return emptyResult(l.in, kerr.UnsupportedForMessageFormat)
	}
	// This is decided before the lookup, because the high watermark may catch up meanwhile.
	behind := (at >= 0 || at == timeLatest || at == timeMax) && l.mayBeBehind(ctx, p)
	if behind && (at == timeLatest || at == timeMax) {
		return l.notAvailable()
	}
	found, ok, err := l.find(p, wholelog.Waiting(ctx, p))
	if behind && at >= 0 && !ok && err == nil {
		return l.notAvailable()
	}
	if at == timeLatest && l.limit == log.ToLastStable && stableEndMayFall(p, found.Offset) {
		return l.notAvailable()
	}
	out := emptyResult(l.in, err)
	if ok && err == nil {
		out.Timestamp, out.Offset, out.LeaderEpoch = found.Timestamp, found.Offset, found.LeaderEpoch
	}
	if len(protocol.Tagged(&l.in.UnknownTags, protocol.SkipsTag)) > 0 {
		if skips := p.Log.Skips(); skips != nil {
			out.UnknownTags.Set(protocol.SkipsTag, skips.Encode())
		}
	}
	return out
}

// mayBeBehind reports whether another leader may have shown the client a higher end than this one has.
func (l offsetLookup) mayBeBehind(ctx context.Context, p *replica.Partition) bool {
	before := p.Leadership()
	if l.limit == log.ToLogEnd || !before.Replicated() {
		return false
	}
	if l.mayBeReplaced() || p.Log.HighWatermark() < p.EpochStart() || !l.leads.Confirms(ctx, p) {
		return true
	}
	// EpochStart waits for a change of the role that is in progress, and is 0 on a follower.
	after := p.Leadership()
	return !after.IsLeader || after.Epoch != before.Epoch
}

// stableEndMayFall reports whether a follower would have a lower stable end if it were elected now. Deleting the
// beginning of an open transaction pushes the stable end up to the log start, which followers learn only afterwards.
func stableEndMayFall(p *replica.Partition, stable int64) bool {
	if stable == 0 || stable > p.Log.StartOffset() {
		return false
	}
	// While the ISR is below its minimum, the replicas outside it are eligible too. They may stay away for long, so they
	// count only if a transaction is known to have lost its beginning.
	allCount := p.UnderMinISR() && p.Log.UndecidedBelow(stable)
	lacksStart := func(f isr.Follower) bool { return (f.InSync || allCount) && f.LogStart < stable }
	if !slices.ContainsFunc(p.Followers(), lacksStart) {
		return false
	}
	// Even a log without records can have an open transaction.
	return stable < p.Log.EndOffset() || len(p.Log.OpenTransactions()) > 0
}

// knownTimestamp reports whether a request of that version may use the timestamp.
func knownTimestamp(timestamp int64, version int16) bool {
	switch timestamp {
	case timeLatest, timeEarliest:
		return true
	case timeMax:
		return version >= 7
	case timeEarliestLocal:
		return version >= 8
	case timeLatestTiered:
		return version >= 9
	case timePendingUpload:
		return version >= 11
	}
	return timestamp >= 0
}

// emptyResult returns a result without an offset. err may be nil.
func emptyResult(in *offsetQuery, err error) offsetResult {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = in.Partition
	out.ErrorCode = kafkaerr.Code(err)
	return out
}

// find returns the offset that the timestamp stands for. It reports false if there is none.
func (l offsetLookup) find(p *replica.Partition, whole wholelog.Log) (log.TimestampOffset, bool, error) {
	offset := whole.StartOffset()
	switch at := l.in.Timestamp; at {
	case timeLatest:
		return log.TimestampOffset{Timestamp: -1, Offset: endFor(p, l.limit), LeaderEpoch: p.LeaderEpoch()}, true, nil
	case timeEarliest:
	case timeEarliestLocal:
		offset = whole.LocalStart()
	case timeLatestTiered, timePendingUpload:
		end, err := whole.CopiedEnd()
		if err != nil || end == 0 || at == timeLatestTiered && end <= offset {
			return log.TimestampOffset{}, false, err
		}
		if offset = max(offset, end); at == timeLatestTiered {
			offset--
		}
	default:
		return l.search(whole)
	}
	return log.TimestampOffset{Timestamp: -1, Offset: offset, LeaderEpoch: epochAt(p, offset)}, true, nil
}

// search looks for a record by its time. The local log comes first, so that a segment that leaves it is not missed.
func (l offsetLookup) search(whole wholelog.Log) (log.TimestampOffset, bool, error) {
	local, ok, err := l.searchLocal(whole.Log)
	if err != nil {
		return local, false, err
	}
	searchRemote, at := whole.SearchRemote, l.in.Timestamp
	if at == timeMax {
		searchRemote, at = whole.MaxRemote, max(local.Timestamp, 0)
	}
	if remote, exists, err := searchRemote(at, l.limit); exists || err != nil {
		return remote, exists, err
	}
	return local, ok, nil
}

func (l offsetLookup) searchLocal(local *log.Log) (log.TimestampOffset, bool, error) {
	lease, err := l.workspace.Reserve(workspace.ToSearch)
	if err != nil {
		return log.TimestampOffset{}, false, err
	}
	defer lease.Release()
	if l.in.Timestamp == timeMax {
		return local.MaxTimestamp(l.limit)
	}
	return local.SearchTimestamp(l.in.Timestamp, l.limit)
}

// endFor is the offset that a reader with this limit can reach.
func endFor(p *replica.Partition, limit log.ReadLimit) int64 {
	switch limit {
	case log.ToLogEnd:
		return p.Log.EndOffset()
	case log.ToLastStable:
		return p.Log.LastStable()
	}
	return p.Log.HighWatermark()
}

// epochAt returns the leader epoch of the record at offset, or at the log end the epoch of the next record.
func epochAt(p *replica.Partition, offset int64) int32 {
	// End offsets grow with epochs, so the first epoch that ends above the offset contains it.
	n := sort.Search(int(p.LeaderEpoch()), func(epoch int) bool {
		_, end := endOfEpoch(p, int32(epoch))
		return end > offset
	})
	floor, _ := endOfEpoch(p, int32(n))
	return floor
}
