package store

import (
	"context"

	"gregor/broker/internal/registry/model"
	"gregor/internal/meta"
)

// absent is the View while there is no topic. Reading creates none, so that one can still be mirrored.
type absent struct {
	store *Store
	empty *model.State
}

// check fails if the topic exists and this broker has only not heard of it yet.
func (a *absent) check(ctx context.Context) error {
	_, version, err := a.store.readCurrent(ctx, meta.TopicPath(topic))
	if err == nil && version >= 0 {
		return unavailable("%s is being created or deleted", topic)
	}
	return err
}

func (a *absent) State() *model.State { return a.empty }

// Confirm has nothing to add to check.
func (*absent) Confirm(context.Context) error { return nil }

// Change creates the topic for a valid change, which must then be sent to its leader.
func (a *absent) Change(ctx context.Context, plan func(IDs) ([]model.Record, error)) error {
	if records, err := plan(a.store.newIDs(a.empty)); err != nil || len(records) == 0 {
		return err
	}
	if err := a.store.runtime.EnsureTopic(ctx); err != nil {
		return unavailable("%s cannot be created yet: %v", topic, err)
	}
	return unavailable("%s is being created", topic)
}
