package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/log/logdir"
)

// placement is what the controller says of some partitions of a topic.
type placement struct {
	name string
	id   [16]byte // zero when the controller is too old to know
	// own are the topic's own configurations; nil when they are to be read, should the topic be new here.
	own map[string]string
	// unreadable is why own cannot be read, whenever one tries.
	unreadable error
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

// place makes the catalog follow what the controller says: topics and partitions that it does not have are added, this broker's replicas opened or
// made with one sync for all, and leaders set. Partitions that could not be opened are offline; failed is why, by partition. With err nothing was done, since
// the tree does not answer; it may be tried again. Needs admin.
func (b *Broker) place(ctx context.Context, all []placement) (failed map[logdir.TopicPartition]error, err error) {
	if err := b.readOwn(ctx, all); err != nil {
		return nil, err
	}
	failed = make(map[logdir.TopicPartition]error)
	var changes []placing
	var opening []*replica.Partition
	for i := range all {
		t, err := b.placeTopic(&all[i])
		if err != nil {
			for n := range all[i].partitions {
				failed[logdir.TopicPartition{Topic: all[i].name, Partition: n}] = err
			}
			continue
		}
		c := b.placePartitions(t, &all[i])
		opening = append(opening, c.opening...)
		for _, p := range c.lost {
			failed[p.ID()] = p.StorageError()
		}
		changes = append(changes, c)
	}
	b.openEach(opening)
	for _, p := range opening {
		if p.Err != nil {
			failed[p.ID()] = p.StorageError()
		}
	}
	for i := range changes {
		c := &changes[i]
		c.topic.PartitionList.Store(&c.partitions)
		if b.catalog.ByName(c.topic.Name) != c.topic {
			b.catalog.Add(c.topic)
		}
		for _, l := range c.leaders {
			if l.partition.Err != nil {
				l.lead.AppliedEpoch = l.partition.Leadership().AppliedEpoch // the order may be given again
			}
			b.setLeadership(l.partition, l.lead)
		}
	}
	b.configChanged()
	return failed, nil
}

// openEach finds or makes the logs of partitions. A partition that gets none has the reason, and keeps no other from getting its own.
func (b *Broker) openEach(parts []*replica.Partition) {
	err := b.openLogs(parts)
	for _, p := range parts {
		switch {
		case p.Log != nil || p.Err != nil:
		case len(parts) > 1: // all or none are made
			b.openEach([]*replica.Partition{p})
		default:
			p.Err = err
		}
	}
}

// readOwn reads the configurations of topics that are new here, many at a time. A change that is written meanwhile is found by its notification, which
// waits for admin.
func (b *Broker) readOwn(ctx context.Context, all []placement) error {
	var fresh []*placement
	for i := range all {
		pl := &all[i]
		if t := b.catalog.ByName(pl.name); pl.own == nil && (t == nil || !replica.SameID(t.ID, pl.id)) {
			fresh = append(fresh, pl)
		}
	}
	return controller.InParallel(len(fresh), func(i int) (err error) {
		pl := fresh[i]
		pl.own, err = b.control.TopicConfig(ctx, pl.name)
		if errors.Is(err, meta.ErrBadNode) {
			pl.unreadable, err = err, nil
		}
		if err != nil {
			return fmt.Errorf("reading the configuration of topic %s: %w", pl.name, err)
		}
		return nil
	})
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

// placing is a placement that is carried out.
type placing struct {
	topic      *replica.Topic
	partitions []*replica.Partition // all of the topic as they will be
	opening    []*replica.Partition // those that are to be opened
	lost       []*replica.Partition // those that cannot be
	leaders    []newLeader
}

type newLeader struct {
	partition *replica.Partition
	lead      *replica.Leadership
}

// placeTopic finds or makes the catalog's entry.
func (b *Broker) placeTopic(pl *placement) (*replica.Topic, error) {
	t := b.catalog.ByName(pl.name)
	if t != nil && replica.SameID(t.ID, pl.id) {
		b.catalog.AssignID(t, pl.id)
		return t, nil
	}
	if t != nil {
		if slices.ContainsFunc(t.Partitions(), func(p *replica.Partition) bool { return p.Log != nil }) {
			return nil, fmt.Errorf("topic %s has id %s here, the controller says %s: %w", t.Name, controller.FormatID(t.ID), controller.FormatID(pl.id), kerr.InconsistentTopicID)
		}
		b.catalog.Remove(t) // deleted and made again, elsewhere
		b.groups.topicDeleted(t.Name)
		b.txns.topicDeleted(t.Name)
	}
	made := controller.Topic{Name: pl.name, ID: pl.id, Config: pl.own}
	if pl.unreadable != nil {
		b.logInvalidConfig(pl.name, pl.unreadable)
		made.Config = b.standIn(pl.own)
	}
	return b.newTopic(&made)
}

// placePartitions computes what the topic's partitions will be.
func (b *Broker) placePartitions(t *replica.Topic, pl *placement) placing {
	c := placing{topic: t, partitions: slices.Clone(t.Partitions())}
	for n := range pl.partitions {
		for int(n) >= len(c.partitions) {
			c.partitions = append(c.partitions, b.newPartition(t, int32(len(c.partitions)), &replica.Leadership{Leader: replica.NoLeader, Epoch: replica.NoLeader, AppliedEpoch: epochNone}))
		}
	}
	for n, told := range pl.partitions {
		p, lead := c.partitions[n], b.leadershipOf(&told)
		lead.Offline = pl.offline[n]
		here := slices.Contains(told.Replicas, b.nodeID)
		if !pl.open {
			if b.heed(p, lead) {
				c.leaders = append(c.leaders, newLeader{p, lead})
			}
			continue
		}
		lead.AppliedEpoch = lead.Epoch
		if here && p.Log == nil {
			// A new one, since others may look at the old without a lock. It is not led yet: who stands on it is told when it is.
			before, failed := *p.Leadership(), p.Err != nil
			before.IsLeader = false
			p = b.newPartition(t, n, &before)
			c.partitions[n] = p
			if p.Err = b.mayBeLost(p, pl.old[n] || failed); p.Err == nil {
				c.opening = append(c.opening, p)
			} else {
				c.lost = append(c.lost, p)
			}
		}
		c.leaders = append(c.leaders, newLeader{p, lead})
	}
	return c
}

// heed makes lead, of which this broker is only told, what it may be for p. False: what it knows is newer.
func (b *Broker) heed(p *replica.Partition, lead *replica.Leadership) bool {
	before := p.Leadership()
	here := p.Log != nil || p.Err != nil
	lead.AppliedEpoch, lead.IsLeader = before.AppliedEpoch, false
	if !here {
		return true
	}
	if lead.Leader == b.nodeID && before.IsLeader {
		lead.IsLeader = true // under another epoch LeaderAndIsr says so
		return lead.Epoch == before.Epoch
	}
	return lead.Epoch >= before.Epoch
}

// mayBeLost is why a partition that is not found may be on a disk that cannot be used, and must not begin anew.
func (b *Broker) mayBeLost(p *replica.Partition, old bool) error {
	if _, found := b.dir.Get(p.ID()); found || !old {
		return nil
	}
	return b.dir.Offline()
}

// newPartition is one without a log.
func (b *Broker) newPartition(t *replica.Topic, n int32, lead *replica.Leadership) *replica.Partition {
	p := &replica.Partition{Topic: t, Index: n, ProducerExpiryMs: b.producerExpiryMs}
	p.LeadershipPointer.Store(lead)
	return p
}
