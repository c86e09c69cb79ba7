package broker

import (
	"context"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
)

// placement is what the controller says of some partitions of a topic.
type placement struct {
	name string
	id   [16]byte // zero when the controller is too old to know
	// own are the topic's own configurations; nil when they are to be read, should the topic be new here.
	own map[string]string
	// partitions by number; leaders and replicas count.
	partitions map[int32]controller.Partition
	// open says that this broker is to open or make its replicas, and to lead those that name it. Otherwise clients are only told.
	open bool
	// old are partitions that are not new: with a directory out of use, one that is not found may be in it.
	old map[int32]bool
	// offline are replicas on disks that cannot be used.
	offline map[int32][]int32
}

// placementOf is all of a topic in the tree.
func placementOf(t *controller.Topic) placement {
	pl := placement{name: t.Name, id: t.ID, own: t.Config, partitions: make(map[int32]controller.Partition, len(t.Partitions)), open: true}
	for i := range t.Partitions {
		pl.partitions[int32(i)] = t.Partitions[i]
	}
	return pl
}

// placements are those of a request, one for each topic.
type placements struct {
	open bool // what they have as open
	all  []placement
	at   map[string]int // where a topic is in all
}

// topic is the placement of a topic, until the next call.
func (ps *placements) topic(name string, id [16]byte) *placement {
	i, ok := ps.at[name]
	if !ok {
		i = len(ps.all)
		if ps.at == nil {
			ps.at = make(map[string]int)
		}
		ps.at[name] = i
		ps.all = append(ps.all, placement{name: name, id: id, open: ps.open, partitions: make(map[int32]controller.Partition), old: make(map[int32]bool),
			offline: make(map[int32][]int32)})
	}
	return &ps.all[i]
}

func (b *Broker) place(ctx context.Context, all []placement) (replica.Failures, error) {
	updates := make([]replica.Update, len(all))
	for i, pl := range all {
		updates[i] = replica.Update{Name: pl.name, ID: pl.id, Config: pl.own, Lead: pl.open, Partitions: map[int32]replica.PartitionUpdate{}}
		for n, p := range pl.partitions {
			updates[i].Partitions[n] = replica.PartitionUpdate{Partition: p, Offline: pl.offline[n], Existed: pl.old[n]}
		}
	}
	return b.replicas.Apply(ctx, updates)
}
