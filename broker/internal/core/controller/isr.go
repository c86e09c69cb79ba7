package controller

import "context"

// InSync is a partition with its next in-sync replicas.
type InSync struct {
	Topic     *Topic // as it was loaded
	Partition int32
	Replicas  []int32
}

// ChangeInSync gives partitions other in-sync replicas, changes their topics accordingly and returns what changed; leaders and their epochs stay. After an error
// some may have been written; the same again does no harm.
func (c *Controller) ChangeInSync(ctx context.Context, changes []InSync) ([]Change, error) {
	all := make([]PartitionChange, len(changes))
	for i, in := range changes {
		all[i] = PartitionChange{Topic: in.Topic, Number: in.Partition, Next: in.Topic.Partitions[in.Partition]}
		all[i].Next.ISR, all[i].Next.ELR, all[i].Next.LastKnownELR = in.Replicas, nil, nil
	}
	if err := c.ChangePartitions(ctx, all); err != nil {
		return nil, err
	}
	var changed []Change
	for _, in := range changes {
		if n := len(changed); n == 0 || changed[n-1].Topic != in.Topic {
			changed = append(changed, Change{Topic: in.Topic})
		}
		last := &changed[len(changed)-1]
		last.Partitions = append(last.Partitions, in.Partition)
	}
	return changed, nil
}
