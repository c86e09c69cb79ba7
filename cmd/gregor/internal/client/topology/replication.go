package topology

import (
	"context"

	"gregor/cmd/gregor/internal/client/admin"
	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

// Running returns the IDs of the brokers that are up.
func (c *Cluster) Running() (ids []int32) {
	for _, b := range c.Brokers {
		if b.State == Up {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Settings returns those of all topics, after Probe. It asks a broker that is up: the client might wait for another.
func (c *Cluster) Settings(ctx context.Context, s *admin.Session) (map[string]changes.Replication, error) {
	var from changes.Target
	if running := c.Running(); len(running) > 0 {
		from = changes.Target{Role: changes.ExactBroker, Broker: running[0]}
	}
	return changes.ReadReplication(ctx, s.Transport(), from, c.Topics())
}

// Usage asks the brokers that are up for their disks, and for the sizes of the moving partitions or else of all.
func (c *Cluster) Usage(ctx context.Context, s *admin.Session, moves []placement.Move) changes.Usage {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	return changes.Measure(ctx, s.Transport(), c.Running(), moves)
}
