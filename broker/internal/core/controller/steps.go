package controller

import (
	"context"
	"errors"

	"gregor/internal/meta"
)

// maxShared is how many ops a step on a shared tree has: ZooKeeper takes 1 MiB (jute.maxbuffer), an op of ours is some hundred bytes.
const maxShared = 1000

// multi does ops under the seat: nothing happens when another broker took it.
func (c *Controller) multi(ctx context.Context, ops ...meta.Op) error {
	if !c.conf.Shared {
		return c.step(ctx, ops)
	}
	for len(ops) > maxShared {
		if err := c.divided(ctx, ops[:maxShared:maxShared]); err != nil {
			return err
		}
		ops = ops[maxShared:]
	}
	return c.divided(ctx, ops)
}

// divided does ops in one step, or in as many as it takes when they are long, as configurations may be: nothing of a step that is too large is done.
func (c *Controller) divided(ctx context.Context, ops []meta.Op) error {
	err := c.step(ctx, ops)
	if len(ops) < 2 || !errors.Is(err, meta.ErrTooLarge) {
		return err
	}
	half := len(ops) / 2
	if err := c.divided(ctx, ops[:half:half]); err != nil {
		return err
	}
	return c.divided(ctx, ops[half:])
}

func (c *Controller) step(ctx context.Context, ops []meta.Op) error {
	seat := c.seat.Load()
	if seat == nil {
		return ErrNotController
	}
	err := c.tree.Multi(ctx, append(ops, meta.CheckOp(meta.ControllerEpochPath, seat.version))...)
	c.doubts.note(err)
	if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if e := c.CheckSeat(ctx); errors.Is(e, ErrNotController) {
		return e
	}
	return err
}

// CheckSeat reads whether the seat is still this broker's, and gives it up in memory if not: ErrNotController.
func (c *Controller) CheckSeat(ctx context.Context) error {
	seat := c.seat.Load()
	if seat == nil {
		return ErrNotController
	}
	_, version, err := c.tree.Get(ctx, meta.ControllerEpochPath)
	if errors.Is(err, meta.ErrNoNode) || err == nil && version != seat.version {
		c.seat.CompareAndSwap(seat, nil)
		return ErrNotController
	}
	return err
}

// RequireActive returns ErrNotController unless this broker is the controller, as far as it knows.
func (c *Controller) RequireActive() error {
	if !c.Seated() {
		return ErrNotController
	}
	return nil
}
