package apptest

import (
	"time"

	"gregor/internal/admin/inventory"
)

// Move is how the state of the application has reached another cluster.
type Move struct {
	Path inventory.Path
	// Flags are those with which the operator has asked for kinds of state.
	Flags []string
	// CopiedUpTo is set if a disaster has interrupted the copy. Later work may be lost, or be done again.
	CopiedUpTo time.Time
	// OneMoment says that all state is of the same moment, so that no transfer is torn and no reminder comes twice.
	OneMoment bool
}

// Moved tells an application of a move, while it is stopped or has no broker. The invariants still hold for every kind
// of state that the inventory says is carried, and for all later sales.
func (a *App) Moved(m Move) {
	h := &a.history
	for _, topic := range []string{Orders, Jobs, Later} {
		h.forget(written(topic), m.keptUpTo(inventory.Records))
	}
	for _, group := range readers() {
		h.forget(finished(group), m.keptUpTo(inventory.Records, inventory.Offsets))
	}
	h.forget(finished(Workers), m.keptUpTo(inventory.Records, inventory.ShareProgress))
	if m.Path == inventory.FromKafka {
		h.forget(finished(Workers), time.Time{}) // Kafka shows only a start offset, and that lags
	}
	h.forget(written(Reminders), m.keptUpTo(inventory.Records, inventory.Deliveries))
	uneven := !m.CopiedUpTo.IsZero() && !m.OneMoment
	if !m.carries(inventory.Records, inventory.Offsets) || uneven && !m.carries(inventory.Transactions) {
		h.doubt(Ledger, finished(Bank))
		h.doubt(Table, finished(Bank))
	}
	if !m.carries(inventory.Records, inventory.Deliveries) || uneven {
		h.doubt(Reminders, written(Reminders))
	}
}

func (m Move) carries(kinds ...inventory.Kind) bool {
	for _, k := range kinds {
		if !inventory.Of(k, m.Path).Carries(m.Flags...) {
			return false
		}
	}
	return true
}

// keptUpTo returns the time up to which the state of all these kinds has arrived.
func (m Move) keptUpTo(kinds ...inventory.Kind) time.Time {
	switch {
	case !m.carries(kinds...):
		return time.Time{}
	case m.CopiedUpTo.IsZero():
		return time.Now()
	}
	return m.CopiedUpTo
}

// doubt puts the sales so far in doubt for a topic, unless they have taken a step.
func (h *history) doubt(topic string, unless step) {
	for s := sale(1); s <= h.last(); s++ {
		if !h.has(unless, s) {
			h.note(inDoubt(topic), s)
		}
	}
}
