package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem"
)

const (
	// slowSyncTime is well below gregor.disk.stall.timeout.ms.
	slowSyncTime = 700 * time.Millisecond
	// sidelineTime is how long the cluster may take to do without a slow disk.
	sidelineTime = 90 * time.Second
)

// slowing returns a fault of a disk that still works. If it is alone, it goes to the controller, or to a leader if the
// controller has no replicas, and lasts until the cluster does without that node.
func slowing(begin func(*run, *node) func()) func(*run, *node) func() {
	return func(r *run, n *node) func() {
		if !r.isAlone() {
			return begin(r, n)
		}
		r.awaitWhole(recoveryTime)
		n = r.node(r.layout.ControllerID)
		if !r.replicates(n) {
			n = r.node(describe(r.layout, r.histories()[0].partition).Leader)
		}
		r.journal.printf("slow down the disk of %s", n.name())
		r.expectOn(n, byStall)
		end := begin(r, n)
		r.awaitSidelined(n)
		return end
	}
}

// awaitSidelined requires that a node with a slow disk is named, and loses its role and its place in the ISRs.
func (r *run) awaitSidelined(n *node) {
	r.await(ErrUnavailable, "doing without the slow disk", sidelineTime, func() error {
		m, err := r.admin.metadata(r.ctx, n.id)
		if err != nil {
			return err
		}
		inSync := func(h *history) bool { return slices.Contains(describe(m, h.partition).ISR, n.id) }
		if m.ControllerID == n.id || slices.ContainsFunc(r.histories(), inSync) {
			return fmt.Errorf("%s is still the controller or in an ISR", n.name())
		}
		return nil
	})
	isSlow := func(p problem.Problem) bool { return p.Kind == problem.DiskSlow }
	for _, other := range r.nodes {
		if problems := other.process.checks.Problems(); slices.ContainsFunc(problems, isSlow) != (other == n) {
			r.failf("%s has the slow disk, and %s reports %v", n.name(), other.name(), problems)
		}
	}
}

// beginHungDisks stops the disks of all nodes. If it is alone it lasts for a second, which must not move a leader.
func (r *run) beginHungDisks(*node) func() {
	if r.isAlone() {
		r.awaitWhole(recoveryTime)
	}
	before := r.layout
	var disks []*disk
	for _, n := range r.nodes {
		if n.process != nil {
			r.responses.Stall(n.id)
			r.expectOn(n, byStall)
			n.disk.hang(isChange)
			disks = append(disks, n.disk)
		}
	}
	r.rushWriters()
	return func() {
		for _, d := range disks {
			d.repair()
		}
		if r.isAlone() && r.sleep(maxWait) {
			r.checkLeadersStayed(before)
		}
	}
}

func (r *run) checkLeadersStayed(before *kmsg.MetadataResponse) {
	r.awaitWhole(recoveryTime)
	for _, h := range r.histories() {
		// The controller may move a leader back to the preferred replica at any time.
		was, is := describe(before, h.partition), describe(r.layout, h.partition)
		if is.Leader != was.Leader && is.Leader != is.Replicas[0] {
			r.failf("a stall of one second has moved the leader of %s from %d to %d", h.name, was.Leader, is.Leader)
		}
	}
}
