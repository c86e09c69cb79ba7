package control

import (
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol/placement"
)

// storeTimeout limits the wait for this cluster's coordinators.
const storeTimeout = 30 * time.Second

// progressCopies is what a worker remembers of the readers of its topics. A new controller starts with the zero value.
type progressCopies struct {
	offsets    readings[string, []remote.Offset]  // by group
	shares     readings[string, []progress.Share] // by group
	deliveries readings[placement.ID, timetable.Cursor]
	replays    readings[string, string] // the origins of each topic with the progress of replays

	lastPositions map[subscription]rules.Ends // at the source

	// What the link has last written, which tells it from the work of clients here.
	copiedShares   map[sharestate.Key]uint64
	copiedSettings map[string]map[string]string
}

// subscription says that a group has progress in a topic at the source.
type subscription struct {
	group, topic string
	share        bool
}

// mirroringPartition returns nil unless the link is copying the partition.
func (w *worker) mirroringPartition(topic string, index int32) *replica.Partition {
	t := w.Catalog.ByName(topic)
	if t == nil || !w.isMirroring(topic) {
		return nil
	}
	return t.Partition(index)
}

// notCarried names state that a link made by an earlier release leaves behind.
func (c *comparison) notCarried(name, what string) {
	c.lacks(inventory.Gap{
		Level: inventory.Notice, Name: name, What: what, Fix: updateAdvice, Update: inventory.UpdateAsItIs,
	})
}
