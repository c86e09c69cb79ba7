package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
)

// seriesLength is how many numbers the backups between two restores may use. A restore begins the next series, so a late
// backup of the old cluster is never the newest.
const seriesLength = 1_000_000_000_000

// ErrNone is a bucket without a backup.
var ErrNone = errors.New("there is no backup")

// Backup is the whole content of a backup.
type Backup struct {
	Summary
	Tree   Tree
	Tiered []Tiered
	// Logs has the last record of each key in the partitions of internal topics that Partitions does not have.
	Logs map[Partition][]Record
	// Moment and Partitions are nil unless the backup is continuous.
	Moment     *Moment
	Partitions Logs

	number int64
	index  *index
}

// At returns a time with which LoadAt selects this backup again.
func (b *Backup) At() time.Time {
	if b.Moment != nil && b.Moment.Taken.After(b.Time) {
		return b.Moment.Taken
	}
	return b.Time
}

// IsKnownTo reports false if the metadata is older than the backup. It only reads the tree.
func (b *Backup) IsKnownTo(ctx context.Context, tree meta.Tree) (bool, error) {
	if err := metatree.Sync(ctx, tree); err != nil {
		return false, err
	}
	number, _, err := getNumber(ctx, tree)
	if errors.Is(err, meta.ErrNoNode) {
		err = nil
	}
	return b.number <= number, err
}

// Summary says which cluster a backup is of, and when.
type Summary struct {
	ClusterID string `json:"cluster_id"`
	// Time is a moment up to which the backup has every change.
	Time time.Time `json:"time"`
	// AliveUntil is the time by which the cluster, if it runs, has stored an index again.
	AliveUntil time.Time `json:"alive_until"`
	// Stopped marks the last backup of a single broker that stopped cleanly.
	Stopped bool `json:"stopped,omitempty"`
	// RetentionMs is the gregor.backup.retention.ms of a continuous backup.
	RetentionMs int64 `json:"retention_ms,omitempty"`
	// Stored is when the index was written, by the store's clock.
	Stored time.Time `json:"-"`
	// Authorizer and AllowIfNoACL are the static settings that the ACLs relied on.
	Authorizer   bool `json:"authorizer"`
	AllowIfNoACL bool `json:"allow_if_no_acl"`
}

// Partition names a partition.
type Partition struct {
	Topic   string `json:"topic"`
	TopicID string `json:"topic_id"`
	Index   int32  `json:"partition"`
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Tiered is what the segments in the bucket do not tell of a tiered partition.
type Tiered struct {
	Partition
	LogStart int64 `json:"log_start"`
	// The records below LocalStart were only in the bucket.
	LocalStart int64 `json:"local_start"`
	// The retention in effect, which may come from a configuration file that is lost with the broker.
	RetentionMs    int64 `json:"retention_ms"`
	RetentionBytes int64 `json:"retention_bytes"`
}

// BeginSeries stores b as the first backup of a restored cluster. It returns the data for that cluster's NumberNode.
func BeginSeries(ctx context.Context, store objectstore.Store, b *Backup, unused ...Leftover) ([]byte, error) {
	o := objects{store}
	l, err := o.list(ctx)
	if err != nil {
		return nil, err
	}
	number, x := (l.newest()/seriesLength+1)*seriesLength, &index{Summary: b.Summary}
	for p, records := range b.Logs {
		key, err := o.writePart(ctx, number, encodeRecords(records), "")
		if err != nil {
			return nil, err
		}
		x.Logs = append(x.Logs, logPart{Partition: p, Key: key, LeaderEpoch: -1})
	}
	newest, _, err := o.firstReadable(ctx, l.numbers)
	if err != nil {
		return nil, err
	}
	// The moments after that of b can still be restored, so the new index follows the newest.
	newest = cmp.Or(newest, b.index)
	tiered := b.Tiered
	switch {
	case b.Moment != nil:
		x.Delta, tiered = b.firstMoment(newest.Delta, number), nil
	case newest.Delta != nil:
		x.LastMoment = time.Now()
	default:
		x.LastMoment = newest.LastMoment
	}
	if err := o.writeMetadata(ctx, number, x, b.Tree, tiered); err != nil {
		return nil, err
	}
	// An empty list too replaces that of an interrupted restore, which had the same number.
	if err := o.writeLeftovers(ctx, leftovers{number, unused}); err != nil {
		return nil, err
	}
	return encodeNumber(number), o.writeIndex(ctx, number, x)
}

func (b *Backup) firstMoment(previous *delta, number int64) *delta {
	d := &delta{Base: number, Floor: number, Resumed: []int64{number}}
	d.Moment = Moment{Taken: time.Now(), Committing: b.Moment.Committing, Behind: b.Moment.Behind}
	d.Changed, _ = b.Partitions.since(nil)
	d.follow(previous, number, 0, b.Partitions)
	return d
}
