package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/fetch"
	"gregor/internal/problem/advice"
)

// idleAfter is how long a poll waits for records.
const idleAfter = 200 * time.Millisecond

// heapBallast is allocated but never touched. kgo allocates every fetch response anew, and with a live heap of a few
// responses the garbage collector would run after nearly each one. Unlike a higher GOGC, this adds a fixed amount.
// The readers of a process share it, because Go would clear the memory of a second one.
var heapBallast = sync.OnceValue(func() []byte { return make([]byte, 24<<20) })

// errStop is returned by a write function to end Run without an error. Its records do not count as written.
var errStop = errors.New("the output takes no more records")

// Run passes records to write until the selection or ctx ends, neither of which is an error, and then disconnects.
// The records are valid until write returns nil, and only then can their offsets be committed.
func (r *Reader) Run(ctx context.Context, write func([]*kgo.Record) error) (err error) {
	defer runtime.KeepAlive(heapBallast())
	for err == nil && ctx.Err() == nil && !r.finished() {
		r.client.AllowRebalance()
		err = r.poll(ctx, write)
	}
	r.complete = err == nil && r.finished()
	if errors.Is(err, errStop) {
		err = nil
	}
	if r.Group != "" && !errors.Is(err, errUnavailable) {
		err = cmp.Or(err, r.leaveGroup(ctx))
	}
	if r.Share != "" && !errors.Is(err, errUnavailable) {
		r.leaveShareGroup(ctx)
	}
	r.abort()
	r.client.CloseAllowingRebalance()
	r.control.Close()
	return err
}

func (r *Reader) finished() bool { return r.hasEnough() || r.to != nil && r.cursors.reached(r.to) }

func (r *Reader) hasEnough() bool { return r.Count > 0 && r.count >= r.Count }

// end returns the offset before which reading stops.
func (r *Reader) end(partition partitionID) int64 {
	if r.to == nil {
		return math.MaxInt64
	}
	return r.to[partition]
}

func (r *Reader) poll(ctx context.Context, write func([]*kgo.Record) error) (err error) {
	waiting, cancel := context.WithTimeout(ctx, idleAfter)
	defer cancel()
	fetches := r.client.PollFetches(waiting)
	if r.Share != "" {
		err = r.deliverShared(ctx, fetches.Records(), write)
	}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if err == nil && ctx.Err() == nil && len(p.Records) > 0 && r.Share == "" {
			partition := partitionID{p.Topic, p.Partition}
			r.skipDeleted(partition, min(p.LogStartOffset, p.Records[0].Offset))
			err = r.deliver(partition, p.Records, write)
		}
		if err == nil && p.Err != nil && !errors.Is(p.Err, waiting.Err()) {
			err = r.fetchError(partitionID{p.Topic, p.Partition}, p.Err)
		}
	})
	if err != nil {
		return err
	}
	return r.check(ctx, fetches.Empty())
}

// skipDeleted warns if retention or a trim has moved the start of a partition past its cursor. kgo resumes at the
// new start without saying so.
func (r *Reader) skipDeleted(partition partitionID, start int64) {
	start = min(start, r.end(partition))
	if skipped := r.cursors.skipTo(partition, start); skipped > 0 {
		r.warn(fmt.Errorf("offsets %d to %d of %s were deleted before they could be read",
			start-skipped, start-1, partition))
	}
}

// deliver writes those records of one partition that belong to the selection, then moves the cursor past them.
func (r *Reader) deliver(partition partitionID, records []*kgo.Record, write func([]*kgo.Record) error) error {
	end, taken := r.end(partition), 0
	r.selected = r.selected[:0]
	for ; taken < len(records) && records[taken].Offset < end && !r.hasEnough(); taken++ {
		if !records[taken].Attrs.IsControl() {
			r.selected = append(r.selected, records[taken])
			r.count++
		}
	}
	if err := write(r.selected); err != nil {
		return err
	}
	if taken > 0 {
		r.cursors.move(partition, records[taken-1].Offset+1)
	}
	if taken < len(records) && records[taken].Offset >= end {
		r.cursors.skipTo(partition, end)
		r.client.PauseFetchPartitions(partition.asMap())
	}
	for _, record := range records {
		record.Recycle()
	}
	return nil
}

// fetchError returns nil for an error from which the client recovers.
func (r *Reader) fetchError(partition partitionID, err error) error {
	topic := partition.topic
	_, lostData := errors.AsType[*kgo.ErrDataLoss](err)
	_, inGroup := errors.AsType[*kgo.ErrGroupSession](err)
	_, fromBroker := errors.AsType[*kerr.Error](err)
	_, fromNetwork := errors.AsType[net.Error](err)
	switch {
	case lostData, errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.IllegalGeneration),
		errors.Is(err, kerr.FencedMemberEpoch):
		r.warn(err)
		return nil
	case fromNetwork, inGroup && (!fromBroker || kerr.IsRetriable(err)):
		return nil // check ends the command if this lasts
	case r.followsMatch(topic) && isUnknownTopic(err):
		return nil // check stops reading the topic
	case inGroup:
		return fmt.Errorf("group %q: %w", r.groupName(), err)
	case errors.Is(err, kerr.CorruptMessage):
		if r.hasEnough() || r.cursors.snapshot()[partition] >= r.end(partition) {
			return nil // the client has fetched beyond the selection
		}
		return damageError(partition)
	case errors.Is(err, kerr.UnknownTopicID) && r.topics[topic].ID != r.firstTopics[topic].ID:
		// The topic has been created again, and the client keeps asking for the old one.
	case kerr.IsRetriable(err):
		return nil
	}
	if topic == "" {
		return fmt.Errorf("reading %s: %w", r.subject(), err)
	}
	return fmt.Errorf("reading topic %q: %w", topic, fetch.Cause(err))
}

// damageError explains CORRUPT_MESSAGE, which a broker sends once it knows that no repair will come.
func damageError(partition partitionID) error {
	return advice.Errorf("the next records of %s are damaged, and the broker has no intact copy; see %s for your "+
		"choices (%w)", partition, advice.Command("repair"), kerr.CorruptMessage)
}
