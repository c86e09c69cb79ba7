//go:build !race

package isr_test

import (
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
)

// This file has the simulation's controller, and the ways in which its brokers stop and start.

func unknown() controller.Partition {
	return controller.Partition{Leader: election.NoLeader, LeaderEpoch: -1}
}

func (n *node) is(id int32) bool { return id == n.id }

// store writes the next state. The controller announces a new leader epoch.
func (w *world) store(next controller.Partition) {
	before := w.state
	w.state, w.state.Version = next, before.Version+1
	if slices.Contains(before.ELR, next.Leader) {
		w.electedFromELR++
	}
	if next.LeaderEpoch > before.LeaderEpoch {
		w.announce()
	}
}

func (w *world) announce() {
	for _, n := range w.nodes {
		s := w.state
		w.send(n.alive(func() { w.tell(n, s) }))
	}
}

// conditions returns what the controller knows. A broker that has crashed may still be registered.
func (w *world) conditions() election.Conditions {
	c := election.Conditions{Brokers: map[int32]election.Status{}, MinISR: w.minISR}
	for _, n := range w.nodes {
		if n.registered {
			c.Brokers[n.id] = election.Healthy
		}
	}
	return c
}

// failover asks for the logs that the election needs. Some responses are lost.
func (w *world) failover(c election.Conditions) {
	c.Logs = map[int32]election.LogEnd{}
	for _, id := range election.Compare(w.state, c).Ask {
		n, end := w.nodes[id], election.LogEnd{Epoch: -1}
		if records := n.log.records[:n.log.synced]; len(records) > 0 && w.broken != ignoreLogs {
			end = election.LogEnd{Epoch: records[len(records)-1].epoch, Offset: n.log.synced, HighWatermark: n.log.high}
		}
		if n.up && (w.healing || w.rand.IntN(8) > 0) {
			c.Logs[id] = end
		}
	}
	if next, reason := election.Failover(w.state, c); reason != "" {
		w.store(next)
	}
}

// prefer is a reassignment that puts a broker first, and a preferred election.
func (w *world) prefer(n *node) {
	moved := w.state
	moved.Replicas = append([]int32{n.id}, slices.DeleteFunc(slices.Clone(moved.Replicas), n.is)...)
	if next, err := election.Preferred(moved, w.conditions()); err == nil {
		w.store(next)
	}
}

// unregister makes the controller take a broker for dead.
func (w *world) unregister(n *node) {
	n.registered = false
	w.failover(w.conditions())
}

func (w *world) crash(n *node) {
	if !n.up {
		return
	}
	n.up, n.leader, n.known, n.disk = false, nil, unknown(), w.copyDisk(n)
	if n.log.EndOffset() < n.claimed {
		w.fail("broker %d has claimed offset %d, and its log ends at %d after a crash", n.id, n.claimed, n.log.EndOffset())
	}
}

// copyDisk returns what a power cut or a snapshot leaves of a disk.
func (w *world) copyDisk(n *node) disk {
	d := n.disk
	d.log.truncate(d.log.synced + w.rand.Int64N(d.log.EndOffset()-d.log.synced+1))
	d.log.synced = d.log.EndOffset()
	if !d.ended {
		d.log.high = w.rand.Int64N(d.log.high + 1) // the checkpoint lags
	}
	return d
}

// stop is a clean stop, which the controller may miss: the last nodes of a quorum have no majority.
func (w *world) stop(n *node) {
	if !n.up {
		return
	}
	noticed := w.rand.IntN(3) > 0
	if noticed {
		c := w.conditions()
		c.Brokers[n.id] = election.Stopping
		w.failover(c)
	}
	n.log.synced, n.ended = n.log.EndOffset(), true
	w.crash(n)
	if noticed {
		w.unregister(n)
	}
}

// endAll stops or kills the brokers one after the other, while the rest goes on working.
func (w *world) endAll() {
	for _, i := range w.rand.Perm(len(w.nodes)) {
		if n := w.nodes[i]; w.rand.IntN(3) > 0 {
			w.stop(n)
		} else {
			w.crash(n)
			w.unregister(n)
		}
		for range w.rand.IntN(40) {
			if n := w.nodes[w.rand.IntN(len(w.nodes))]; n.up {
				w.work(n)
			}
		}
	}
}

// replaceDisk gives a broker a backup, or an empty disk for nil, and starts it. Until that start nobody can tell, so
// it makes no difference when the disk was replaced. The promise covers one such fault at a time, and not the only
// replica that has the records.
func (w *world) replaceDisk(n *node, backup *disk) {
	others := slices.DeleteFunc(slices.Concat(w.state.ISR, w.state.ELR), n.is)
	if len(others) == 0 || slices.ContainsFunc(others, func(id int32) bool { return w.nodes[id].restored }) {
		return
	}
	w.crash(n)
	if n.claimed, n.wiped, n.restored = 0, backup == nil, backup != nil; n.wiped {
		n.log.truncate(0)
	} else {
		n.disk = *backup
		w.restores++
	}
	w.restart(n)
}

// evidence is what a broker can tell about its disk when it starts.
func (w *world) evidence(n *node) election.Evidence {
	switch eligible := slices.Contains(w.state.ELR, n.id); {
	case n.wiped && (eligible && w.broken == stayInELRWhenWiped || !eligible && w.broken == stayInISRWhenWiped):
		return election.Current
	case n.wiped:
		return election.Lost
	case n.ended && w.broken == trustAnyCleanStop:
		return election.Current
	case n.run < n.lastRun:
		return election.Outdated
	case n.ended, w.broken == trustAfterCrash:
		return election.Current
	}
	return election.Unproven
}

func (n *node) beginRun() {
	n.lastRun++
	n.run, n.ended = n.lastRun, false
}

// restart does what a broker does before it registers. The controller need not have noticed that it was away.
func (w *world) restart(n *node) {
	var registered []int32
	for _, other := range w.nodes {
		if other.registered && other != n {
			registered = append(registered, other.id)
		}
	}
	next, changed := election.Restarted(w.state, n.id, w.evidence(n), registered)
	n.beginRun()
	n.up, n.registered, n.wiped = true, true, false
	n.brokerEpoch++
	if changed && (w.broken != keepEpochAfterRestart || w.state.Leader != n.id || n.restored) {
		w.store(next)
	}
	if w.rand.IntN(2) == 0 {
		w.failover(w.conditions())
	}
	w.announce()
}
