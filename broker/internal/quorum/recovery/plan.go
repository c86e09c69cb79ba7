package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// How far the counters jump. Each is far more than a cluster uses up while one node lags, and leaves room for thousands
// of recoveries.
const (
	epochJump      = 100_000
	producerIDJump = 1_000_000_000
	indexJump      = 1_000_000_000 // a broker epoch is a log index
)

// Disk is where a node has its data.
type Disk struct {
	FS          vfs.FS
	MetadataDir string
	LogDirs     []string
}

// Plan is a recovery that has been worked out in memory.
type Plan struct {
	dir     string
	old     *store.Contents // its Machine has the recovered metadata
	address string
	topics  int

	led      []logdir.TopicPartition // the survivor is in the ISR or ELR
	behind   []logdir.TopicPartition // it has a replica, which is not in sync
	absent   []logdir.TopicPartition // it has no replica
	unlisted []logdir.TopicPartition // it has a directory that the metadata does not assign to it
}

// Prepare reads the survivor's disk. It changes nothing there.
func Prepare(ctx context.Context, disk Disk) (*Plan, error) {
	old, err := store.ReadOffline(disk.MetadataDir)
	if err != nil {
		return nil, err
	}
	self := old.Identity.Self
	if old.MovedTo != "" {
		return nil, fmt.Errorf("%w to %s; finish that with gregor data meta export, or undo it with --cancel",
			store.ErrFrozen, old.MovedTo)
	}
	i := slices.IndexFunc(old.Servers, func(s rpc.Server) bool { return s.Member == self })
	if i < 0 {
		return nil, fmt.Errorf("node %d is not a member in its own copy of the metadata: it had not finished joining, "+
			"or was removed or replaced; run this command on another node", self.Node)
	}
	p := &Plan{dir: disk.MetadataDir, old: old, address: old.Servers[i].Address}
	replicas, err := disk.replicas()
	if err != nil {
		return nil, err
	}
	if err := p.rewrite(ctx, replicas); err != nil {
		return nil, fmt.Errorf("recover the metadata in %s: %w", disk.MetadataDir, err)
	}
	return p, nil
}

// ClusterID returns that of the survivor's cluster.
func (p *Plan) ClusterID() string { return p.old.Identity.Quorum.Cluster }

// Metadata returns the recovered metadata, for reading.
func (p *Plan) Metadata() meta.Tree { return p.old.Machine.ReadOnly() }

// Execute replaces the quorum directory, atomically, and returns where the old one is kept.
func (p *Plan) Execute() (aside string, err error) {
	id, directory := p.old.Identity, store.NewDirectoryID()
	id.Quorum.Generation++
	id.Quorum.Founder, id.Self.Directory = directory, directory
	return store.Recover(p.dir, id, p.address, p.old.Machine)
}

// rewrite turns the machine into the first state of the next generation.
func (p *Plan) rewrite(ctx context.Context, replicas []logdir.Found) error {
	m := p.old.Machine
	for _, s := range m.Sessions() {
		m.Apply(m.Applied()+1, state.EndSession(s.ID))
	}
	m.Advance(p.old.LastIndex + indexJump)
	return errors.Join(
		edit(ctx, m, meta.ControllerEpochPath, raiseControllerEpoch),
		edit(ctx, m, meta.ProducerIDBlockPath, SkipProducerIDs),
		p.skipOwnSchemaIDs(ctx),
		p.rewritePartitions(ctx, replicas),
		writeOrigin(ctx, m, p.old),
	)
}

// edit replaces the data of a node. One that is missing is created, with its parents.
func edit(ctx context.Context, m *state.Machine, path string, change func([]byte) ([]byte, error)) error {
	for i := 1; i <= len(path); i++ {
		if i < len(path) && path[i] != '/' {
			continue
		}
		if err := m.Edit(meta.CreateOp(path[:i], nil, meta.Persistent)); err != nil && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
	}
	data, version, err := m.Get(ctx, path)
	if err == nil {
		data, err = change(data)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return m.Edit(meta.SetOp(path, data, version))
}

// RaiseEpoch returns an epoch above all that lost metadata can have given out after the given one.
func RaiseEpoch(epoch int32) (int32, error) {
	if epoch > math.MaxInt32-2*epochJump {
		return 0, fmt.Errorf("epoch %d is too large to be raised by %d", epoch, epochJump)
	}
	return max(epoch, 0) + epochJump, nil
}

func raiseControllerEpoch(data []byte) (_ []byte, err error) {
	var epoch int32
	if len(data) > 0 {
		if epoch, err = meta.DecodeEpoch(data); err != nil {
			return nil, err
		}
	}
	epoch, err = RaiseEpoch(epoch)
	return meta.EncodeEpoch(epoch), err
}

// SkipProducerIDs moves the data of meta.ProducerIDBlockPath, which may be empty, past all ids of lost metadata.
func SkipProducerIDs(data []byte) (_ []byte, err error) {
	var block meta.ProducerIDBlock
	if len(data) > 0 {
		if block, err = meta.DecodeProducerIDBlock(data); err != nil {
			return nil, err
		}
	}
	if block.End > math.MaxInt64-2*producerIDJump {
		return nil, fmt.Errorf("producer id %d is too large to be raised by %d", block.End, producerIDJump)
	}
	block.Start, block.End = block.End+1, block.End+producerIDJump
	return block.Encode(), nil
}

func (p *Plan) rewritePartitions(ctx context.Context, replicas []logdir.Found) error {
	topics, err := readTopics(ctx, p.old.Machine.ReadOnly())
	if err != nil {
		return err
	}
	self, onDisk := p.old.Identity.Self.Node, map[logdir.TopicPartition]bool{}
	for _, r := range replicas {
		if _, assigned := assignment(topics, r, self); assigned {
			onDisk[r.TopicPartition] = true
		} else {
			p.unlisted = append(p.unlisted, r.TopicPartition)
		}
	}
	p.topics = len(topics)
	for _, t := range topics {
		for n, partition := range t.Partitions {
			id := logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}
			isr := partition.ISR
			if partition.LeaderEpoch < 0 { // its first state may be among the lost entries
				isr = partition.Replicas
			}
			switch {
			case onDisk[id] && (slices.Contains(isr, self) || slices.Contains(partition.ELR, self)):
				p.led, isr = append(p.led, id), []int32{self}
			case onDisk[id]:
				p.behind = append(p.behind, id)
			default:
				p.absent = append(p.absent, id)
			}
			if err := p.writeState(ctx, id, partition, isr); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeState leaves the election to the controller, which knows who is alive. The new state has no ELR and no
// record of clean elections, because the lost entries may have ended both. It counts as an unclean election, so that
// the next leader skips the offsets that the lost nodes may have used.
func (p *Plan) writeState(ctx context.Context, id logdir.TopicPartition, old controller.Partition, isr []int32) error {
	return edit(ctx, p.old.Machine, meta.PartitionStatePath(id.Topic, id.Partition), func([]byte) ([]byte, error) {
		epoch, err := RaiseEpoch(old.LeaderEpoch)
		next := meta.PartitionState{ControllerEpoch: old.ControllerEpoch, Leader: -1, LeaderEpoch: epoch, ISR: isr}
		if len(old.Replicas) > 1 {
			next.LeaderRecoveryState = 1
		}
		return next.Encode(), err
	})
}
