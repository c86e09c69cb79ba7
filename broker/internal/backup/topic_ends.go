package backup

import (
	"context"
	"strings"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
)

// Reached is what readers may have seen of a deleted topic.
type Reached struct {
	Ends        map[int32]int64
	LeaderEpoch int32 // the highest of any partition
}

// ReachedBy returns how far the partitions of a deleted topic have got in b or in a later moment. Later topics with
// the same name count too, because readers know a topic by its name. Moments that cannot be read are left out.
func (b *Backup) ReachedBy(ctx context.Context, store objectstore.Store, topic string) (*Reached, error) {
	o, reached := objects{store}, &Reached{Ends: map[int32]int64{}}
	note := func(from *Backup) {
		for p, l := range from.Partitions.OfTopic(topic) {
			reached.Ends[p.Index] = max(reached.Ends[p.Index], l.To)
			if state, err := meta.DecodePartitionState(from.Tree[meta.PartitionStatePath(topic, p.Index)]); err == nil {
				reached.LeaderEpoch = max(reached.LeaderEpoch, state.LeaderEpoch)
			}
		}
	}
	note(b)
	found, err := o.list(ctx)
	if err != nil {
		return nil, err
	}
	own, err := b.Tree.Topics()
	if err != nil {
		return nil, err
	}
	seen := map[[16]byte]bool{}
	for _, number := range found.lastOfEachTree(b.number) {
		id, exists, err := o.topicID(ctx, number, topic)
		if err == nil && exists && !seen[id] {
			var last *Backup
			if last, err = o.load(ctx, number); err == nil {
				seen[id] = true
				note(last)
			}
		}
		if err != nil && !unusable(err) {
			return nil, err
		}
		if seen[own[topic].ID] {
			break
		}
	}
	return reached, nil
}

// lastOfEachTree returns the numbers above a given one after which the metadata may have changed, the newest first.
func (l listing) lastOfEachTree(above int64) (numbers []int64) {
	hasPart := map[int64]bool{}
	for key, number := range l.keys {
		hasPart[number] = hasPart[number] || strings.HasSuffix(key, ".part")
	}
	for i, number := range l.numbers {
		if number > above && (i == 0 || hasPart[l.numbers[i-1]]) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (o objects) topicID(ctx context.Context, number int64, topic string) (id [16]byte, exists bool, _ error) {
	x, err := o.readIndex(ctx, number)
	if err != nil {
		return id, false, err
	}
	tree, err := o.loadTree(ctx, x.Tree)
	if err != nil {
		return id, false, err
	}
	topics, err := tree.Topics()
	node, exists := topics[topic]
	return node.ID, exists, err
}
