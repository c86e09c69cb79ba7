package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/fetch"
	changes "gregor/internal/admin"
	"gregor/internal/placement"
	"gregor/internal/protocol"
)

// originalBytes is the size of a fetch for one job. The jobs after it are often needed next.
const originalBytes = 64 << 10

var errGone = errors.New("the job is no longer in its topic")

// originals reads the jobs of dead letters that are not copies from the queue's topic.
type originals struct {
	client  *kgo.Client
	topic   kadm.TopicDetail
	origins protocol.Origins
	last    []*kgo.Record // of the last fetch
}

// read returns the job of a dead letter, or errGone.
func (o *originals) read(ctx context.Context, l *letter) (*kgo.Record, error) {
	if l.topicID != "" && l.topicID != base64.RawURLEncoding.EncodeToString(o.topic.ID[:]) && !o.origins.Has(l.topicID) {
		return nil, fmt.Errorf("%w, which was deleted and created again", errGone)
	}
	partition, offset := l.partition, l.offset
	if _, exists := o.topic.Partitions[partition]; !exists {
		return nil, errGone
	}
	if n := len(o.last); n == 0 || o.last[0].Partition != partition || offset < o.last[0].Offset || offset > o.last[n-1].Offset {
		if err := o.fetch(ctx, partition, offset); err != nil {
			return nil, err
		}
	}
	i, found := slices.BinarySearchFunc(o.last, offset, func(r *kgo.Record, n int64) int { return cmp.Compare(r.Offset, n) })
	if !found {
		return nil, errGone
	}
	return o.last[i], nil
}

// fetch sets last to the records from offset on. It returns nil only if a job that is not among them is gone.
func (o *originals) fetch(ctx context.Context, partition int32, offset int64) error {
	source := fetch.PartitionOf(o.client, o.topic, partition, originalBytes)
	var pending error // says more than the timeout that follows it
	for ctx.Err() == nil {
		records, next, err := source.Read(ctx, offset)
		o.last = records
		switch {
		case next > offset, errors.Is(err, kerr.OffsetOutOfRange):
			return nil
		case errors.Is(err, fetch.ErrUnreadable), errors.Is(err, kerr.CorruptMessage):
			return fmt.Errorf("%w in a form that can be read (%v)", errGone, err)
		case errors.Is(err, fetch.ErrPending):
			if o.endsBefore(ctx, partition, offset) {
				return nil
			}
			pending = err
		case err != nil && ctx.Err() == nil:
			return fmt.Errorf("reading the job from %s-%d: %w", o.topic.Topic, partition, err)
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
		}
	}
	return fmt.Errorf("reading the job from %s-%d: %w", o.topic.Topic, partition, cmp.Or(pending, ctx.Err()))
}

// endsBefore reports whether a partition is known to end before offset. The high watermark in a fetch does not tell,
// because that of a new leader can be too low.
func (o *originals) endsBefore(ctx context.Context, partition int32, offset int64) bool {
	end, err := endOffset(ctx, o.client, placement.ID{Topic: o.topic.Topic, Partition: partition}, false)
	return err == nil && end <= offset
}

// endOffset returns the high watermark of a partition, or with committed its last stable offset.
func endOffset(ctx context.Context, client *kgo.Client, id placement.ID, committed bool) (int64, error) {
	partitions := []changes.Partition{{ID: id, Leader: -1}}
	err := changes.ReadBounds(ctx, admin.Transport{Client: client}, partitions, committed)
	return partitions[0].End, err
}
