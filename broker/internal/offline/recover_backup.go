package offline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/tiered/bucket"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// bucketTimeout is how long a bucket may delay a recovery.
const bucketTimeout = 15 * time.Second

const (
	adviceToRestore = `To use it, keep all nodes stopped, and run gregor backup restore instead, with
this node's settings and an empty data directory. Its --dry-run lists what comes
back. If you recover, backups stop until you move that one out of the bucket.

`
	stepsToResume = `
If gregor backup status then says that the bucket is newer, or that another copy
has used it, the cluster stores no backups. To resume them once all nodes run:
  1. If gregor repair lists partitions_lost, accept it and restart those nodes,
     so that partitions with one replica are filled from the old backup.
  2. Get what else you need from it, with gregor backup restore --topic.
  3. Move the folder gregor-backup out of the bucket.
  4. Delete the object gregor-store-*.generation there.
`
)

// backupComparison is what a recovery says about the backup. Both texts are empty for a cluster without one.
type backupComparison struct {
	verdict string // comes before all else
	steps   string // follow those of the recovery
}

// compareWithBackup also has the plan skip the schema ids of a newer backup. No state of the bucket makes it fail.
func compareWithBackup(ctx context.Context, conf *config.Server, plan *recovery.Plan) (backupComparison, error) {
	wasMade := backup.WasMade(ctx, plan.Metadata())
	if !conf.Tiering {
		if !wasMade {
			return backupComparison{}, nil
		}
		return notCompared("these settings name no bucket", "with the node's --config, or --set gregor.remote.url=URL"), nil
	}
	b, err := loadBackup(ctx, conf.RemoteStore)
	switch {
	case ctx.Err() != nil:
		return backupComparison{}, ctx.Err()
	case errors.Is(err, backup.ErrNone) && !wasMade:
		return backupComparison{}, nil
	case err != nil:
		return notCompared(fmt.Sprintf("%s: %v", conf.RemoteStore, err), "when the bucket can be read"), nil
	case b.ClusterID != plan.ClusterID():
		return backupComparison{verdict: fmt.Sprintf("The bucket has a backup of another cluster, %s. If that was\n"+
			"restored from this one, use it and do not recover. Otherwise check gregor.remote.url.\n\n", b.ClusterID)}, nil
	}
	known, err := b.IsKnownTo(ctx, plan.Metadata())
	if err != nil {
		return backupComparison{}, err
	}
	if known {
		verdict := fmt.Sprintf("The backup of %s is not newer than this node's metadata.\n\n", backup.FormatTime(b.At()))
		return backupComparison{verdict, stepsToResume}, nil
	}
	return backupComparison{describeNewer(ctx, b, plan.Metadata()), stepsToResume}, plan.SkipSchemaIDs(ctx, b.Tree)
}

func notCompared(cause, fix string) backupComparison {
	verdict := "This cluster has a backup, so gregor backup restore may keep more than a recovery.\n" +
		"It was not compared with this node: " + cause + ".\nTo compare them, run this " + fix + ".\n\n"
	return backupComparison{verdict, stepsToResume}
}

// loadBackup reads on another goroutine, because a mount that hangs ignores the context.
func loadBackup(ctx context.Context, location config.Store) (*backup.Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	store, err := bucket.Open(ctx, location)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	var b *backup.Backup
	done := make(chan error, 1)
	go func() {
		var err error
		b, _, err = backup.Load(ctx, store)
		done <- err
	}()
	select {
	case err := <-done:
		return b, err
	case <-ctx.Done():
		return nil, fmt.Errorf("no response in %v", bucketTimeout)
	}
}

func describeNewer(ctx context.Context, b *backup.Backup, own meta.Tree) string {
	var missing, uncovered []string
	topics, _ := b.Tree.Topics() // the verdict holds without these details
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		data, _, _ := own.Get(ctx, meta.TopicPath(name))
		if node, err := meta.DecodeTopic(data); err != nil || node.ID != topics[name].ID {
			missing = append(missing, name)
		} else if keys, _ := b.Tree.Config(meta.TopicConfigPath(name)); backup.OptedOut(name, keys) {
			uncovered = append(uncovered, name)
		}
	}
	var text strings.Builder
	at := backup.FormatTime(b.At())
	if b.Moment == nil {
		fmt.Fprintf(&text, "The backup of %s is newer than this node, but its only records\nare tiered segments.\n", at)
	} else {
		fmt.Fprintf(&text, "A restore would keep more: the backup of %s is newer than this node.\n", at)
	}
	if missing != nil {
		fmt.Fprintf(&text, "Topics that this node lacks: %s\n", recovery.List(missing))
	}
	if uncovered != nil {
		fmt.Fprintf(&text, "Topics whose records the backup leaves out: %s\n", recovery.List(uncovered))
	}
	return text.String() + adviceToRestore
}
