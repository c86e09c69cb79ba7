package broker

import (
	"context"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/owner"
	"gregor/broker/internal/tiered/reader"
	"gregor/broker/internal/tiered/remotelog"
)

// tieredParts holds tiered storage. They are nil while it is off.
type tieredParts struct {
	store   *owner.Guard
	service *remotelog.Service
	reader  *reader.Reader
}

// startTiered opens the object store, and builds the service that serve starts.
func (b *Broker) startTiered(ctx context.Context, s *services) error {
	if !setting.Tiering.Of(b.conf) {
		return nil
	}
	objects, err := bucket.Open(ctx, setting.RemoteStore.Of(b.conf))
	if err != nil {
		return err
	}
	b.onStop(objects.Close)
	own := owner.Config{
		Store: objects, Location: setting.RemoteStore.Of(b.conf), Tree: b.store.Tree, ClusterID: b.ClusterID(),
		NodeID: b.store.NodeID, Logger: b.logger, InitialDelay: b.conf.FirstRetentionCheck,
	}
	testhook.Visit(ctx, &own.Store)
	if s.tiered.store, err = owner.Start(ctx, own); err != nil {
		return err
	}
	watching, stopWatching := context.WithCancel(context.Background())
	go s.tiered.store.Run(watching)
	c := remotelog.Config{
		Config: metastore.Config{Config: s.coordinators.runtime, Settings: b.conf, Metadata: b.store.Tree, Self: b.newRelay().Self},
		Store:  s.tiered.store, Current: b.settings.Current, Maintenance: b.maintenance, NodeID: b.store.NodeID,
		CheckpointStarts: b.store.Dirs.CheckpointStarts,
	}
	testhook.Visit(ctx, &c, &s.tiered.service, &s.tiered.store, &s.tiered.reader)
	s.tiered.service = remotelog.New(ctx, c)
	s.tiered.service.Follow(b.replicas)
	b.maintenance.SetCopied(s.tiered.service.CopiedBelow)
	b.maintenance.SetConfirming(s.tiered.service.Confirming)
	reading := reader.Config{
		Store: s.tiered.store, Segments: reader.SegmentsOf(s.tiered.service), FS: b.fs, Dir: b.conf.LogDirs[0],
		Room: s.storage.disks.RoomOn, Settings: b.settings.Current, Logger: b.logger,
	}
	testhook.Visit(ctx, &reading)
	s.tiered.reader = reader.New(reading)
	b.replicas.SetRemoteReader(s.tiered.reader)
	b.onStop(stopWatching, s.tiered.service.Stop, s.tiered.reader.Close)
	return nil
}
