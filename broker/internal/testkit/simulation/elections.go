package simulation

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/meta"
)

// ErrNeedlessElection is the violation of an unclean election where a clean one was possible.
var ErrNeedlessElection = errors.New("an unclean election without a cause")

// earlyWarning is a line of the log that only an unclean election explains, before one is known. A new leader can warn
// before a failing controller has logged its election.
type earlyWarning struct{ topic, line string }

// permitElection notes that a topic may have an unclean election in this round. That explains no loss yet.
func (r *run) permitElection(topic string) {
	r.expectIn(topic, byPermission)
	r.forgetResponses()
}

// awaitsElection reports whether this round may still turn out to have had an unclean election in a topic, or in any
// topic for "".
func (r *run) awaitsElection(topic string) bool {
	return r.incidents.find(func(i *incident) bool {
		return i.causes&byPermission != 0 && i.isOpen() && i.concernsTopic(topic)
	}) != nil
}

// noteElection notes an unclean election that has begun a leader epoch.
func (h *history) noteElection(epoch int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &h.setbacks
	s.elected, s.lastElection, s.uncleanEpoch = true, time.Now(), max(s.uncleanEpoch, epoch)
	s.elections++
}

// findElections reads from the metadata of a whole cluster which unclean elections no controller has logged.
func (r *run) findElections() error {
	for _, h := range r.histories() {
		if r.drawnReplicas[h.topic] == 1 {
			continue // its state does not keep that epoch
		}
		data, _, err := r.nodes[0].process.tree.Get(r.ctx, meta.PartitionStatePath(h.topic, h.index))
		if err != nil {
			return err
		}
		state, err := meta.DecodePartitionState(data)
		if err != nil {
			return err
		}
		epoch := state.LeaderEpoch
		if state.UncleanEpoch != nil {
			epoch = *state.UncleanEpoch
		}
		// A restore or a recovery sets the epoch without an election.
		if epoch > h.setbacksSoFar().uncleanEpoch && r.awaitsElection(h.topic) && r.disaster == 0 {
			r.journal.printf("the metadata has an unclean election of %s in epoch %d", h.name, epoch)
			h.noteElection(epoch)
			r.expectIn(h.topic, byLoss)
		}
		h.mu.Lock()
		h.setbacks.uncleanEpoch = epoch
		h.mu.Unlock()
	}
	return nil
}

// judgeEarlyWarnings requires the elections that the warnings of this round have told of.
func (r *run) judgeEarlyWarnings() {
	for key := range r.earlyWarnings.Range {
		r.earlyWarnings.Delete(key)
		if w := key.(earlyWarning); !r.incidents.presentIn(byLoss, w.topic) {
			r.failf("%w: no unclean election has happened: %s", ErrUnexplainedWarning, w.line)
		}
	}
}

// checkElection notes the unclean election that a controller logs, and requires that it had no better choice. One that
// is not confirmed may be the attempt of a controller that was replaced, and is only noted.
func (r *run) checkElection(w warning, confirmed bool) error {
	if r.incidents.presentIn(byPermission, w.topic()) {
		r.expectIn(w.topic(), byLoss)
	}
	h := r.historyOf(w.partition())
	if h == nil {
		return nil
	}
	epoch, _ := strconv.ParseInt(w["leader epoch"], 10, 32) // without one, findElections counts the election again
	h.noteElection(int32(epoch))
	requested := h.setbacksSoFar().requested
	if !confirmed {
		return nil
	}
	if !requested && !h.allowed.unclean.Load() {
		return fmt.Errorf("%w: nobody has permitted one for %s", ErrNeedlessElection, h.name)
	}
	members, hasChanged := w["isr before"]
	if !hasChanged {
		members = w["isr"]
	}
	for id := range strings.FieldsSeq(strings.Trim(members, "[]") + " " + strings.Trim(w["elr before"], "[]")) {
		member := "node" + id
		// The new leader has evidently been running, and has been reached.
		isThere := id == w["leader"] || (r.hasSettled(member) && r.hasSettled(w["on"]))
		if isThere && r.couldLead(member, w["on"], h) && !r.journal.excuses(requestedElection, requested) {
			return fmt.Errorf("%w: %s was in the ISR or ELR of %s, was running, and had all its records",
				ErrNeedlessElection, member, h.name)
		}
	}
	return nil
}

// hasSettled reports whether a node has been running without a fault for settleTime.
func (r *run) hasSettled(node string) bool {
	since := time.Now().Add(-settleTime)
	return r.incidents.find(func(i *incident) bool { return i.node == node && i.lastedInto(since) }) == nil
}

// couldLead reports whether nothing has harmed the log of a replica, or has kept the controller from asking about it.
func (r *run) couldLead(node, controller string, h *history) bool {
	harmful := byDiskError | byFullDisk
	if h.allowed.unsynced.Load() {
		harmful |= byPowerCut
	}
	since := time.Now().Add(-settleTime)
	hindrances := r.incidents.find(func(i *incident) bool {
		isStalled := i.causes&byStall != 0 && (i.concerns(node) || i.concerns(controller))
		return (isStalled || i.causes&(byLink|byDNS) != 0) && i.lastedInto(since)
	})
	return hindrances == nil && r.causesOn(node)&harmful == 0 && !r.mayHaveUnreadDamage(node)
}
