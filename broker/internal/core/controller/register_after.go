package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/meta"
)

// RegisterAfter is Register for a broker that has just started. It calls prepare once an earlier registration is gone,
// so that no process with this id is a member of the cluster, and registers only if that succeeds.
func (c *Controller) RegisterAfter(ctx context.Context, endpoints []Endpoint, prepare func() error) error {
	path := meta.BrokerPath(c.conf.BrokerID)
	err := c.SameCluster(ctx)
	if err == nil {
		err = c.createWhenGone(ctx, path, func() error {
			if _, _, err := c.tree.Get(ctx, path); err == nil {
				return meta.ErrNodeExists
			} else if !errors.Is(err, meta.ErrNoNode) {
				return err
			}
			if err := prepare(); err != nil {
				return err
			}
			return c.tree.Multi(ctx, meta.CreateOp(path, c.registration(endpoints), meta.Ephemeral))
		})
	}
	if err != nil {
		return fmt.Errorf("registering broker %d: %w", c.conf.BrokerID, err)
	}
	return nil
}

func (c *Controller) registration(endpoints []Endpoint) []byte {
	n := meta.BrokerNode{Endpoints: slices.Clone(endpoints), Rack: c.conf.Rack, Timestamp: c.conf.Now().UnixMilli()}
	n.Capabilities = c.conf.Capabilities
	for i := range n.Endpoints {
		if e := &n.Endpoints[i]; e.Protocol == "" {
			e.Protocol = "PLAINTEXT"
		}
	}
	return n.Encode()
}
