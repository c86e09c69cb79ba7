package broker

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"gregor/broker/adopt"
	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// A data directory without metadata of ours, but with logs, is one of Apache Kafka: its topics are taken over at the first start, all or
// none. What was found is checked before anything is written, and written to the tree in one step.

// planAdoption looks at data directories that have no metadata yet. The plan is nil when there is nothing to take over.
func (b *Broker) planAdoption(ctx context.Context, locked bool) (*adopt.Plan, error) {
	o := adopt.Options{FS: b.fs, CheckConfig: config.ValidateTopic, Locked: locked,
		Settings: []config.Layer{b.conf.Static()}, Now: time.Now()}
	o.Dirs = metadatadir.Existing(b.fs, metadatadir.SearchPath(b.conf))
	if empty, err := adopt.Empty(o); empty || err != nil {
		return nil, err
	}
	plan, err := adopt.Inspect(ctx, o)
	if err != nil {
		return nil, err
	}
	return plan, plan.Err()
}

// lookForKafka makes the plan when there is no metadata file: what stands in the way is said before anything is made.
func (b *Broker) lookForKafka(ctx context.Context, location metadatadir.Location) (*adopt.Plan, error) {
	if b.conf.InCluster() {
		return nil, nil // the topics are there
	}
	if _, err := os.Stat(location.File()); location.Exists || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil // whatever else is wrong, opening it will say
	}
	return b.planAdoption(ctx, false)
}

// adoptInto fills a new tree from the plan. A tree that is new although its file was there is from a start that ended before it was filled.
func (b *Broker) adoptInto(ctx context.Context, tree meta.Tree, plan *adopt.Plan, clusterID string) error {
	isNew, err := controller.IsNew(ctx, tree)
	if err != nil || !isNew {
		return err
	}
	if plan == nil {
		if plan, err = b.planAdoption(ctx, true); plan == nil || err != nil {
			return err
		}
	}
	adoption := plan.Adoption()
	adoption.ClusterID = clusterID // with none in the directory, the one that it just got
	if err := markImported(b.fs, metadatadir.SearchPath(b.conf), plan, nil); err != nil {
		b.logger.Warn("cannot record the state in which Kafka left the directories", "error", err)
	}
	if err := controller.Adopt(ctx, tree, b.nodeID, adoption); err != nil {
		return err
	}
	logAdoption(b.logger, plan)
	return nil
}

func logAdoption(logger *slog.Logger, plan *adopt.Plan) {
	partitions := 0
	for i := range plan.Topics {
		partitions += len(plan.Topics[i].Partitions)
	}
	logger.Warn("no metadata of ours ("+meta.FileName+") in the data directory: its topics are taken over, as from Apache Kafka; if gregor wrote it, put that file back, "+
		"or settings of topics and quotas are lost", "topics", len(plan.Topics), "partitions", partitions,
		"kraft", plan.KRaft, "next producer id", plan.NextProducerID)
	for _, text := range plan.Notes {
		logger.Info("taking over", "note", text)
	}
	for _, text := range plan.Lost {
		logger.Warn("not carried over", "what", text)
	}
}

// Import says what data directories of a stopped Apache Kafka are taken over, and how.
type Import struct {
	// Dirs are Kafka's log.dirs, the first of which gets the metadata.
	Dirs []string
	// Configs has the topics' configurations, nil for none: see adopt.ReadConfigs.
	Configs io.Reader
	// Settings is Kafka's static broker configuration, nil if it is not known. Topics inherit their retention from it.
	Settings []config.Layer
	// DryRun only looks. Quick does not read every segment. AllowMissing begins partitions that are not there empty.
	DryRun, Quick, AllowMissing bool
	// NodeID is the broker's id where the directories have none; -1 is 0.
	NodeID int32
	// FS is the file system, nil for the real one.
	FS vfs.FS
	// Progress, if not nil, is told how many bytes of the segments have been checked.
	Progress func(done, total int64)
}

// ErrImported is an import into directories that have metadata of ours.
var ErrImported = errors.New("the directory has metadata of gregor already")

// ImportKafka looks at the directories and, unless something stands in the way, writes their topics into the metadata in the first of them. The
// plan is what was found, also with an error that is a *adopt.BlockedError.
func ImportKafka(ctx context.Context, i Import) (*adopt.Plan, error) {
	if i.FS == nil {
		i.FS = vfs.OS()
	}
	if len(i.Dirs) == 0 {
		return nil, errors.New("no directory is named")
	}
	if err := offline.CheckNotNode(i.Dirs); err != nil {
		return nil, err
	}
	location, err := metadatadir.Find(i.FS, i.Dirs)
	if err != nil {
		return nil, err
	}
	if location.Exists && !isUnfilled(ctx, location.File()) {
		return nil, alreadyImported(location, ctx, i.FS)
	}
	o := adopt.Options{FS: i.FS, Dirs: i.Dirs, CheckConfig: config.ValidateTopic, Full: !i.Quick, AllowMissing: i.AllowMissing,
		Settings: i.Settings, Now: time.Now(), Progress: i.Progress}
	if i.Configs != nil {
		var err error
		if o.Configs, err = adopt.ReadConfigs(i.Configs); err != nil {
			return nil, err
		}
	}
	plan, err := adopt.Inspect(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := plan.Err(); err != nil || i.DryRun {
		return plan, err
	}
	release, err := adopt.Lock(o)
	if err != nil {
		return plan, err
	}
	defer release()
	return plan, i.carryOut(ctx, plan, location)
}

// isUnfilled reports whether a metadata file is from an import or start that was interrupted before it wrote the
// topics. The import must be repeatable then, since serve would adopt the topics without their configurations.
func isUnfilled(ctx context.Context, file string) bool {
	tree, err := meta.OpenLocal(file)
	if err != nil {
		return false
	}
	defer tree.Close()
	nodes, err := tree.Children(ctx, "/")
	return err == nil && len(nodes) == 0
}

// carryOut writes what the plan says: who the directories belong to, where they do not say so, then the metadata, in one step.
func (i *Import) carryOut(ctx context.Context, plan *adopt.Plan, location metadatadir.Location) error {
	adoption := plan.Adoption()
	node := plan.NodeID
	if node < 0 {
		node = max(i.NodeID, 0)
	}
	if adoption.ClusterID == "" {
		adoption.ClusterID = controller.FormatID(controller.NewID())
	}
	for _, d := range plan.Dirs {
		if d.Identity.ClusterID != "" && d.Identity.BrokerID >= 0 {
			continue
		}
		id := d.Identity
		id.Version, id.BrokerID, id.ClusterID = max(id.Version, 0), node, adoption.ClusterID
		if err := logdir.WriteIdentity(i.FS, d.Path, id, time.Now()); err != nil {
			return err
		}
	}
	if err := markImported(i.FS, i.Dirs, plan, i.Settings); err != nil {
		return err
	}
	tree, err := location.Open(i.FS)
	if err != nil {
		return err
	}
	if err := location.Record(i.FS); err != nil {
		return errors.Join(err, tree.Close())
	}
	return errors.Join(controller.Adopt(ctx, tree, node, adoption), tree.Close())
}
