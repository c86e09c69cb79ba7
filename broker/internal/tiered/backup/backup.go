package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/tiered/objectstore"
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
	Logs   map[Partition][]Record
}

// Summary says which cluster a backup is of, and when.
type Summary struct {
	ClusterID string `json:"cluster_id"`
	// Time is a moment up to which the backup has every change.
	Time time.Time `json:"time"`
	// AliveUntil is the time by which the cluster, if it runs, has stored an index again.
	AliveUntil time.Time `json:"alive_until"`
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

// Load returns the newest backup that is intact, and what is wrong with the newer ones. It does not go back beyond a
// restore, because the ids and epochs that the restored cluster has used would be given out again.
func Load(ctx context.Context, store objectstore.Store) (b *Backup, skipped []error, err error) {
	o := objects{store}
	l, err := o.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	var aliveUntil time.Time
	for _, number := range l.numbers {
		if number/seriesLength != l.newest()/seriesLength {
			break
		}
		b, err := o.load(ctx, number)
		if b.AliveUntil.After(aliveUntil) {
			aliveUntil = b.AliveUntil
		}
		if b.AliveUntil = aliveUntil; !unusable(err) {
			return b, skipped, err
		}
		skipped = append(skipped, err)
	}
	if skipped != nil {
		return nil, nil, fmt.Errorf("no backup is intact: %w; bring that object back from a copy or an earlier version",
			skipped[0])
	}
	return nil, nil, ErrNone
}

// load returns as much as it has read, even after an error.
func (o objects) load(ctx context.Context, number int64) (*Backup, error) {
	b := &Backup{Tree: Tree{}, Logs: map[Partition][]Record{}}
	var x index
	if err := o.readJSON(ctx, indexKey(number), &x); err != nil {
		return b, err
	}
	b.Summary = x.Summary
	nodes, err := o.readRecords(ctx, x.Tree)
	if err != nil {
		return b, err
	}
	for _, n := range nodes {
		b.Tree[string(n.Key)] = n.Value
	}
	for _, l := range x.Logs {
		if b.Logs[l.Partition], err = o.readRecords(ctx, l.Key); err != nil {
			return b, err
		}
	}
	return b, o.readJSON(ctx, x.Tiered, &b.Tiered)
}

// BeginSeries stores b as the first backup of a restored cluster. It returns the data for that cluster's NumberNode.
func BeginSeries(ctx context.Context, store objectstore.Store, b *Backup) ([]byte, error) {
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
	if err := o.writeMetadata(ctx, number, x, b.Tree, b.Tiered); err != nil {
		return nil, err
	}
	return encodeNumber(number), o.writeIndex(ctx, number, x)
}
