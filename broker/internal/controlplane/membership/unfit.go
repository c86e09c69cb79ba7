package membership

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/replication/liveness"
	"gregor/internal/meta"
)

// A controller applies its decisions to its own replicas, so it cannot work without its disks. It may not even be able
// to resign, because its event goroutine hangs. So any broker that sees the fault ends the controller's term.

// vacancyLimit is how long a broker that cannot store records leaves the election to the others.
const vacancyLimit = 3 * time.Second

// unfitness is the state of the rules in this file. It belongs to the event goroutine.
type unfitness struct {
	vacantSince time.Time // zero unless this broker abstains
	standsIn    bool      // it has stood for election in spite of its disks
	deposed     bool      // another broker has ended its term, and no successor is known yet

	cutOff atomic.Pointer[int32] // the argument of DeposeCutOff, until it is handled
}

// DeposeCutOff ends the term of a controller that has lost contact with other brokers. It does not block.
func (m *Member) DeposeCutOff(controller int32) {
	m.unfit.cutOff.Store(&controller)
	m.events.Notify(meta.ControllerPath)
}

// deposeIfUnfit ends the term of a controller that cannot store records, if another broker can. It returns the
// controller after that, or -1.
func (m *Member) deposeIfUnfit(ctx context.Context) (holder int32, err error) {
	if holder, err = m.control.Holder(ctx); err != nil {
		return holder, err
	}
	if holder >= 0 {
		m.unfit.vacantSince = time.Time{}
	}
	m.unfit.deposed = holder < 0 && (m.unfit.deposed || m.control.Seated())
	if cutOff := m.unfit.cutOff.Swap(nil); cutOff != nil && *cutOff == holder {
		end := m.control.Succeed // an election could go to the other end of the cut, which would be deposed in turn
		if m.impaired() {
			end = m.vacate
		}
		return m.depose(ctx, holder, end, "it has no contact with brokers that this one reaches")
	}
	if m.shutdown.Liveness.Expired(holder) { // a broker that it cannot connect to does not learn whom to watch
		return m.depose(ctx, holder, m.vacate, "its certificate has expired")
	}
	replaceable := m.shutdown.Liveness.Replaceable(holder)
	m.unfit.standsIn = m.unfit.standsIn && holder == m.nodeID && replaceable
	if !replaceable || m.unfit.standsIn {
		return holder, nil
	}
	if !m.shutdown.Liveness.Storage(holder).Faulty() {
		return m.depose(ctx, holder, m.vacate, "it has a slow disk")
	}
	return m.depose(ctx, holder, m.vacate, "it cannot store records")
}

// depose ends the term of holder, unless another broker is the controller by now. It returns the controller after that.
func (m *Member) depose(
	ctx context.Context, holder int32, end func(ctx context.Context, epochVersion int32) error, reason string,
) (int32, error) {
	// The epoch is read before the holder, so that the deletion cannot hit a successor.
	_, version, err := m.tree.Get(ctx, meta.ControllerEpochPath)
	if err != nil {
		return holder, err
	}
	if current, err := m.control.Holder(ctx); err != nil || current != holder {
		return current, err
	}
	err = end(ctx, version)
	if err == nil {
		m.logger.Warn("the controller is replaced", "controller", holder, "reason", reason)
	} else if !errors.Is(err, meta.ErrNoNode) && !errors.Is(err, meta.ErrBadVersion) {
		return holder, err
	}
	return m.control.Holder(ctx)
}

// vacate ends a controller's term, and leaves the choice of the next to an election.
func (m *Member) vacate(ctx context.Context, epochVersion int32) error {
	return m.tree.Multi(ctx,
		meta.CheckOp(meta.ControllerEpochPath, epochVersion), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion))
}

// impaired reports whether this broker's disks or certificate make another one the better controller.
func (m *Member) impaired() bool {
	return m.shutdown.Liveness.Replaceable(m.nodeID) || m.shutdown.Liveness.OwnCertificateExpired()
}

func (m *Member) missesBrokers() bool {
	return slices.ContainsFunc(m.cluster.Snapshot().IDs(), func(id int32) bool {
		return m.shutdown.Liveness.State(id) == liveness.Silent
	})
}

// abstains reports whether this broker leaves the election to brokers whose disks or network work. It does not wait
// for ever, because they may be unable to reach the metadata.
func (m *Member) abstains(holder int32) bool {
	switch u := &m.unfit; {
	case !m.impaired() && !(u.deposed && m.missesBrokers()):
		u.vacantSince = time.Time{}
		return false
	case holder >= 0:
	case u.vacantSince.IsZero():
		u.vacantSince = time.Now()
		time.AfterFunc(vacancyLimit, func() { m.events.Notify(meta.ControllerPath) })
	case time.Since(u.vacantSince) >= vacancyLimit:
		u.standsIn = true
		return false
	}
	return true
}
