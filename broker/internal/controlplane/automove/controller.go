package automove

import (
	"context"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/internal/protocol/placement"
)

// Controller is the active controller under one controller epoch. The values for one epoch are equal.
type Controller interface {
	// Brokers returns the registered brokers, sorted by id.
	Brokers() []Broker
	Partitions() []Partition
	// TakeRequests returns what operators have asked for since the last call.
	TakeRequests() Requests
	// Reassign returns the result of each change. It rejects one whose partition has no leader or another target.
	Reassign(ctx context.Context, changes []Change) []error
}

// Broker is a registered broker.
type Broker struct {
	ID   int32
	Rack string
	// Fit means that it responds, has working disks, and is not shutting down.
	Fit bool
	// Full means that a disk is above the write stop. The broker may be fit, so that a balance can relieve it.
	Full bool
}

// Partition is a partition. Its Replicas are the target if it is being reassigned. Its slices must not be modified.
type Partition struct {
	placement.Partition
	Leader           int32
	Adding, Removing []int32
	// Offline are the replicas that their brokers cannot use.
	Offline []int32
	// OldFormat means that its message format cannot be replicated.
	OldFormat bool
}

func (p *Partition) moving() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Requests sums up the reassignments and cancellations that operators have asked for.
type Requests struct {
	Any bool
	// Losing and Gaining are the brokers that were to lose or to gain a replica.
	Losing, Gaining []int32
}

// Add records a request for a partition that had the given replicas before any move in progress. The target of a
// cancellation is nil.
func (r *Requests) Add(replicas, target []int32) {
	if r.Any = true; target != nil {
		r.Losing, r.Gaining = with(r.Losing, without(replicas, target...)...), with(r.Gaining, without(target, replicas...)...)
	}
}

// Change gives a partition the target To, if its target is still From.
type Change struct {
	placement.Move
	// Moving says whether From is the target of a reassignment in progress.
	Moving bool
	Reason string
}

// Metadata is the part of controller.Controller that a Mover uses.
type Metadata interface {
	Commit(ctx context.Context, ops ...meta.Op) error
	UpdateConfig(ctx context.Context, path string, update func(map[string]string, controller.ConfigUpdate) error) error
}
