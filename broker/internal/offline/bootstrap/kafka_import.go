package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Import is broker.Import, where its fields are described.
type Import struct {
	Dirs                        []string
	Configs                     io.Reader
	Settings                    []config.Layer
	DryRun, Quick, AllowMissing bool
	NodeID                      int32
	FS                          vfs.FS
	Progress                    func(done, total int64)
}

// ErrImported reports an import into directories that already have gregor's metadata.
var ErrImported = errors.New("the directory has metadata of gregor already")

// ImportKafka inspects the directories and, unless it finds a problem, writes their topics to the metadata. It returns
// the plan with a *adopt.BlockedError too.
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
		return nil, alreadyImported(ctx, i.FS, location)
	}
	if err := metadatadir.CheckNotNode(ctx, i.FS, i.Dirs); err != nil {
		return nil, err
	}
	o := adopt.Options{FS: i.FS, Dirs: i.Dirs, CheckConfig: config.ValidateTopic, Full: !i.Quick, AllowMissing: i.AllowMissing,
		Settings: i.Settings, Now: time.Now(), Progress: i.Progress}
	if i.Configs != nil {
		var err error
		if o.Configs, err = adopt.ReadConfigs(i.Configs); err != nil {
			return nil, err
		}
	}
	if !i.DryRun {
		if err := offline.Replay(i.FS, i.Dirs, nil); err != nil {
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
	release, err := metadatadir.Lock(o.FS, o.Dirs, logdir.Lock)
	if err != nil {
		return plan, err
	}
	defer release()
	return plan, i.write(ctx, plan, location)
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

// write gives an identity to the directories that lack one, and then writes the metadata in one step.
func (i *Import) write(ctx context.Context, plan *adopt.Plan, location metadatadir.Location) error {
	// This comes first, because markImported replaces the evidence that Kafka has run since gregor.
	if err := metadatadir.LeaveCluster(i.FS, i.Dirs); err != nil {
		return err
	}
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
	if i.AllowMissing { // if all directories count as used, missing partitions are neither held nor reported
		for _, dir := range i.Dirs {
			if err := metadatadir.RecordIdentity(i.FS, dir, node, adoption.ClusterID); err != nil {
				return err
			}
		}
	}
	if err := markIfSettingsLost(i.FS, location, plan); err != nil {
		return err
	}
	retentionMs, err := raisedRetention(i.Settings)
	if err != nil {
		return err
	}
	requireRetention(&adoption, retentionMs)
	if err := markImported(i.FS, i.Dirs, plan, retentionMs); err != nil {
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

// alreadyImported explains why directories with embedded metadata cannot be imported.
func alreadyImported(ctx context.Context, fsys vfs.FS, l metadatadir.Location) error {
	if tree, err := meta.OpenLocal(l.File()); err == nil {
		defer tree.Close()
		if err := l.CheckCurrent(ctx, fsys, tree); err != nil {
			return fmt.Errorf("%w: %w", ErrImported, err)
		}
	}
	return fmt.Errorf("%w: %s; gregor serve takes it as it is", ErrImported, l.File())
}
