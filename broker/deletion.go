package broker

import (
	"context"

	"gregor/broker/internal/replica"
	"gregor/log/logdir"
)

// leaving is a topic that is marked for deletion and has left the catalog. Its directories may be there still.
type leaving struct {
	name       string
	id         [16]byte // zero when it has none
	partitions int
	// remote are other brokers that have not removed their replicas yet.
	remote map[int32]bool
}

// addRemote notes the replicas of a partition that are not on this broker.
func (l *leaving) addRemote(replicas []int32, self int32) {
	for _, id := range replicas {
		if id != self {
			if l.remote == nil {
				l.remote = map[int32]bool{}
			}
			l.remote[id] = true
		}
	}
}

// leavingOf is a topic of the catalog that leaves.
func (b *Broker) leavingOf(t *replica.Topic) leaving {
	l := leaving{name: t.Name, id: t.ID, partitions: len(t.Partitions())}
	for _, p := range t.Partitions() {
		if lead := p.Leadership(); lead.Epoch >= 0 { // else none of its replicas has lived
			l.addRemote(lead.Replicas, b.nodeID)
		}
	}
	return l
}

// deleteTopics deletes topics that are in the catalog: they are marked in the tree, leave the catalog, their logs are closed and their directories renamed,
// and the tree forgets them. The space comes back a little later (file.delete.delay.ms). After the mark it cannot fail any more: what is left to
// do is done later.
func (b *Broker) deleteTopics(ctx context.Context, topics []*replica.Topic) error {
	b.admin.Lock()
	defer b.admin.Unlock()
	return b.deleteAll(ctx, topics)
}

// deleteAll is deleteTopics for whoever has admin.
func (b *Broker) deleteAll(ctx context.Context, topics []*replica.Topic) error {
	var names []string
	var present []*replica.Topic
	for _, t := range topics {
		// Another request may have deleted it, and made a new one of that name, since it was looked up.
		if b.catalog.ByName(t.Name) == t {
			names, present = append(names, t.Name), append(present, t)
		}
	}
	if err := b.control.DeleteTopics(ctx, names); err != nil {
		return err
	}
	var left []leaving
	for _, t := range present {
		b.replicas.Delete(t)
		left = append(left, b.leavingOf(t))
	}
	b.leaving = append(b.leaving, left...)
	b.steward.deleting(left)
	if err := b.finishDeletions(ctx); err != nil {
		b.logger.Error("deleted topics are in the metadata still, and are removed later", "error", err)
		b.steward.finishLater()
	}
	return nil
}

// finishDeletions removes the directories of the topics that are leaving, with one sync for all, and lets the tree forget those that have none left.
// A directory that cannot be removed is tried again by the next creation or deletion and by the next start; until then its topic's name
// stays taken. Needs admin, or a broker that does not serve yet.
func (b *Broker) finishDeletions(ctx context.Context) error {
	if len(b.leaving) == 0 {
		return nil
	}
	var ids []logdir.TopicPartition
	for i := range b.leaving {
		ids = append(ids, b.replicasOf(&b.leaving[i])...)
	}
	if err := b.replicas.DeleteLogs(ids); err != nil {
		b.logger.Error("partitions of deleted topics cannot be removed yet", "error", err)
	}
	var gone []string
	var left []leaving
	for i := range b.leaving {
		if l := b.leaving[i]; len(l.remote) > 0 || len(b.replicasOf(&l)) > 0 {
			left = append(left, l)
		} else {
			gone = append(gone, l.name)
		}
	}
	if err := b.control.CompleteDelete(ctx, gone...); err != nil {
		return err
	}
	b.leaving = left
	b.steward.deleted(gone)
	return nil
}

func (b *Broker) replicasOf(l *leaving) []logdir.TopicPartition {
	return b.replicas.LogsOf(l.name, l.id, l.partitions)
}
