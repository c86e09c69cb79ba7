package simulation

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/internal/invariants"
)

const (
	// fillTime limits the filling of the disks, which retention or compaction may keep below their level.
	fillTime = 8 * time.Second
	// roomWait is how long the operator waits for moves on tight disks before making the disks larger.
	roomWait = 40 * time.Second
	// calmDelay is how long after the checks of a round the brokers may still log the effects of its faults.
	calmDelay = 15 * time.Second
)

// RunDrawn draws a setup, settings, workloads, faults and actions of an operator from the seed, and checks what that
// draw promises. It must be called in a synctest bubble in which waiting for a mutex lets time pass, and not beside
// other brokers, whose thresholds it would change.
func RunDrawn(o Options) Result { return newDraw(o.Seed, o.Faults).run(o, (*run).playRounds) }

// run starts the cluster and the clients of a draw, lets something happen to them, and checks all that is left.
func (d *draw) run(o Options, happen func(*run)) Result {
	settings := maps.Clone(d.settings)
	maps.Copy(settings, o.Settings)
	o.Settings = settings
	o.Application = d.has(wholeApplication)
	o.Readers = d.has(transactions)
	w := newWorld(o)
	for _, line := range d.describe() {
		w.journal.printf("draw: %s", line)
	}
	if !w.checkFaults(o.Faults...) {
		return w.end()
	}
	w.check(os.Setenv(invariants.SmallThresholds, strings.Join(d.small, " ")))
	defer os.Unsetenv(invariants.SmallThresholds)
	r := w.startDrawn(d)
	happen(r)
	r.checkAtTheEnd()
	w.result.Offloaded = r.offloaded()
	for _, t := range r.live {
		t.stopClients()
	}
	return w.end()
}

func (r *run) playRounds() {
	for i, round := range r.draw.rounds {
		if r.ctx.Err() == nil {
			r.journal.printf("round %d", i+1)
			r.play(round)
		}
	}
}

func (w *world) startDrawn(d *draw) *run {
	w.racks, w.logDirs, w.hasStore = d.racks, d.logDirs, d.hasStore()
	w.space.size.Store(d.diskSize)
	w.network.SetBufferSize(d.socketBuffer)
	w.drawnReplicas = map[string]int{}
	for _, t := range d.topics {
		w.drawnReplicas[t.name] = t.replicas
	}
	r := w.startCluster(d.nodes)
	r.draw = d
	if !d.standard {
		r.availability.begin(promisedWait, writeTimeout)
	}
	r.watchers.Go(r.watchWriters)
	r.watchers.Go(r.watchTrims)
	r.expect(byOutage) // the nodes have only just found each other
	r.watchWarnings()
	r.filling.Store(d.isTight())
	for _, t := range d.topics {
		r.createDrawn(t)
	}
	r.fillDisks()
	if r.app != nil {
		r.check(r.app.Install(r.ctx, r.addresses()))
		r.check(r.app.Start(r.ctx, r.addresses()))
		r.checkWork()
	}
	if r.options.Readers {
		r.startReaders()
	}
	r.awaitRepair()
	r.becomeCalm()
	return r
}

// fillDisks waits until the writers have filled one disk to the level of the draw.
func (r *run) fillDisks() {
	defer r.filling.Store(false)
	defer func() { r.filledAt.Store(time.Now().UnixNano()) }()
	for began := time.Now(); r.filling.Load() && time.Since(began) < fillTime && r.sleep(fillPause); {
		for _, n := range r.nodes {
			for i := range n.logDirs {
				if n.disk.atMost[i].Load()*100 < r.draw.fillPercent*r.draw.diskSize {
					continue
				}
				if n.disk.measure(i)*100 >= r.draw.fillPercent*r.draw.diskSize {
					return
				}
			}
		}
	}
}

// hasJustFilled reports whether the writers fill the disks, or have stopped so lately that a broker may still be removing
// the deleted files that they have outrun. They write several percent of a disk in a millisecond.
func (r *run) hasJustFilled() bool {
	return r.filling.Load() || time.Since(time.Unix(0, r.filledAt.Load())) < time.Second
}

// play runs the steps of a round, lets its faults end, and checks the cluster.
func (r *run) play(round round) {
	r.requireResumedSyncs()
	r.stepsInRound = 0
	r.focus = nil
	if all := r.histories(); round.focus != 0 {
		r.focus = all[round.focus%uint64(len(all))]
		r.journal.printf("this round is about %s", r.focus.name)
	}
	for _, s := range round.steps {
		if !r.wait(s.after) {
			return
		}
		r.random = rand.New(rand.NewPCG(s.seed, 0))
		r.stepsInRound++
		if s.fault != "" {
			r.beginFault(s)
		} else {
			r.act(s.action)
		}
	}
	for len(r.active) > 0 && r.ctx.Err() == nil {
		r.wait(time.Until(r.active[0].ends))
	}
	if r.draw.standard {
		r.checkStandardRound()
	} else {
		r.checkRound()
	}
	r.sleep(round.rest)
}

// wait is pass, while the operator may watch for offline partitions.
func (r *run) wait(d time.Duration) bool {
	const interval = 2 * time.Second
	until := time.Now().Add(d)
	for time.Until(until) > interval && r.watchesOffline && r.pass(interval) {
		r.electForOffline()
	}
	return r.pass(max(0, time.Until(until)))
}

// disturb lifts the promises that hold only without faults, until the end of the round.
func (r *run) disturb(losesWrites bool) {
	r.disturbed = true
	r.losesWrites = r.losesWrites || losesWrites
	r.availability.suspend()
	// Until a topic is created again, the request to delete it may have failed.
	mayRemain := slices.DeleteFunc(slices.Clone(r.deleted), func(old *drawnTopic) bool {
		return slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return t.name == old.name })
	})
	for _, t := range slices.Concat(r.live, mayRemain) {
		if t.allowed.unclean.Load() {
			r.permitElection(t.name)
		}
		if r.losesWrites && t.allowed.unsynced.Load() {
			r.allowLoss(t.name)
		}
	}
}

// allowLoss precedes a fault that may take records from a topic in this round, or from every topic for "".
func (r *run) allowLoss(topic string) {
	r.expectIn(topic, byLoss)
	r.forgetResponses()
}

// forgetResponses holds no response to earlier ones, until the cluster is whole again.
func (r *run) forgetResponses() {
	r.mayGoBack.Store(true)
	r.responses.Forget()
}

func (r *run) becomeCalm() {
	r.disturbed, r.losesWrites = false, false
	r.destroyed, r.outageBesideDestruction = false, false
	r.disaster = 0
	r.recoveryLacksRoom.Store(false)
	r.healIncidents()
	r.judgeEarlyWarnings()
}

// isCalm reports whether all faults and their effects are over.
func (r *run) isCalm() bool { return r.incidents.present("")&byOutage == 0 }

// rushWriters makes the writers write without a pause, and returns in the middle of that.
func (r *run) rushWriters() {
	r.wakeClients()
	r.sleep(r.between(0, rushTime))
}

func (r *run) wakeClients() {
	for _, h := range r.histories() {
		select {
		case h.rush <- struct{}{}:
		default:
		}
	}
	if r.app != nil {
		r.app.Rush()
	}
}

// awaitRepair waits until the cluster is whole. The operator does only what the manual asks for: more room for disks
// that records have filled or that cannot hold what a recovery sets aside, another start for a broker whose disk has
// failed its start or that asks for one, the use of a drained broker that is needed, another target for a move to a
// lost node, and an unclean election for a partition whose last in-sync replica was destroyed while the others were
// away.
func (r *run) awaitRepair() {
	began := time.Now()
	var enlarged, asked time.Time
	defer func() { r.repairedAt = time.Now() }()
	r.await(ErrNotRepaired, "becoming whole", roomWait+replaceAfter+recoveryTime, func() error {
		full := time.Since(enlarged) > measureTime && r.isStillFull()
		mayLackRoom := r.moved && time.Since(began) > roomWait
		copyLacksRoom := time.Since(began) > roomWait && r.recoveryLacksRoom.Load()
		if r.draw.isTight() && (full || mayLackRoom || copyLacksRoom) && time.Since(enlarged) > measureTime {
			enlarged = time.Now()
			r.journal.printf("enlarge the disks to %d MiB", r.space.size.Add(r.draw.diskSize/2)>>20)
		}
		if mayLackRoom && time.Since(asked) > measureTime {
			asked = time.Now()
			r.reopenDrained()
			r.redirectHeldUpMoves()
		}
		if r.outageBesideDestruction && time.Since(began) > roomWait {
			r.electForOffline()
		}
		for _, n := range r.nodes {
			if n.process.failedToStart.Load() || r.awaitsRestart(n) {
				r.journal.printf("start %s again", n.name())
				r.kill(n)
				r.start(n)
			}
		}
		return r.checkWhole()
	})
}

// isFull reports whether records take so much of a tight disk now that its broker may refuse more.
func (r *run) isFull() bool {
	if !r.draw.isTight() {
		return false
	}
	for _, n := range r.nodes {
		for i := range n.logDirs {
			n.disk.measure(i)
		}
	}
	return r.watermarks.mayStop("", time.Now().Add(measureTime))
}

// checkRound requires that the cluster recovers from a round, with all records that it must keep.
func (r *run) checkRound() {
	r.awaitRepair()
	r.await(ErrUnavailable, "reading the states of the partitions", promisedWait, r.findElections)
	r.responses.Rejoin()
	if r.mayGoBack.Swap(false) {
		r.responses.Forget()
	}
	r.availability.resume()
	for _, finish := range r.unfinished {
		finish()
	}
	r.unfinished = nil

	r.checking.Store(true)
	defer r.checking.Store(false)
	whole := time.Now()
	r.rushWriters()
	r.awaitNewRecords(whole)
	for _, t := range r.live {
		r.auditTopic(t, false)
		r.awaitDelivered(t, whole)
	}
	r.await(ErrUnavailable, "reading the reports of lost records", promisedWait, r.checkLossReports)
	if r.app != nil {
		r.checkCoordinator()
		r.checkWork()
	}
	r.becomeCalm()
}

// checkWork checks the application. Outside the standard setup, health is left to checkHealth, which knows what the
// other topics give it to say.
func (r *run) checkWork() {
	if r.draw.standard {
		r.checkApplicationIn(whatIsNew)
	} else if r.ctx.Err() == nil {
		r.check(r.app.CheckWork(r.ctx))
	}
}

// awaitNewRecords waits until every partition has taken a write since a time, and every consumer has got one.
func (r *run) awaitNewRecords(since time.Time) {
	// New records may fill a disk again.
	await := func(violation error, what string, try func() error) {
		r.await(violation, what, catchUpTime, func() error {
			err := try()
			if err != nil && r.isFull() {
				r.awaitRepair()
			}
			return err
		})
	}
	for _, t := range r.live {
		for _, h := range t.histories() {
			await(ErrUnavailable, "writing after the round", func() error { return r.checkWritten(t, h, since) })
		}
	}
	for _, t := range r.live {
		for _, c := range t.consumers {
			await(ErrStuck, "reading a new record", func() error { return c.checkProgress(since) })
		}
	}
}

// checkWritten requires that a partition has taken a write since a time. The operator looks into a refused transaction.
func (r *run) checkWritten(t *drawnTopic, h *history, since time.Time) error {
	sent, cause := h.waiting()
	if cause == nil && !sent.Before(since) {
		return nil
	}
	if isFenced(cause) {
		cause = errors.Join(cause, r.endHanging(t, h))
	}
	return fmt.Errorf("%s has taken no write: %v", h.name, cause)
}

// auditTopic checks the records of a topic, and that a loss was reported.
func (r *run) auditTopic(t *drawnTopic, whole bool) {
	hasLost := false
	for _, h := range t.histories() {
		h.closeTrims()
		r.noteFailingStore(h)
		risks := r.settleLosses(t, h)
		r.await(ErrRecords, "reading "+h.name, r.availability.patience(), func() error {
			lost, err := r.audit(h, whole, risks)
			if errors.Is(err, ErrUndeleted) || errors.Is(err, ErrReusedOffset) {
				r.check(err)
			}
			if lost == 0 {
				return err
			}
			hasLost = true
			r.journal.printf("%s has lost %d acknowledged records, which this seed allows", h.name, lost)
			return nil
		})
		r.check(h.checkGaps())
	}
	if hasLost && r.disaster != ofRestore { // a restore has a report of its own
		r.await(ErrRecords, "reporting the loss", promisedWait, func() error { return r.checkLossReported(t.name) })
	}
}

// awaitDelivered waits until the consumers of a topic have the records that were acknowledged before a time.
func (r *run) awaitDelivered(t *drawnTopic, before time.Time) {
	for _, c := range t.consumers {
		for _, h := range t.histories() {
			r.await(ErrSkipped, "catching up", catchUpTime, func() error {
				if c.checkComplete(h, before) == nil {
					return nil
				}
				_, _ = r.audit(h, false, 0) // retention may have come first; the next round reports an error
				return c.checkComplete(h, before)
			})
		}
	}
}

// checkAtTheEnd reads all records once more, from the leaders and from the disks, and asks for the health.
func (r *run) checkAtTheEnd() {
	if r.ctx.Err() != nil {
		return
	}
	if r.draw.standard {
		r.checkApplication()
	} else {
		r.checkRound()
	}
	r.await(ErrNotRepaired, "becoming healthy", recoveryTime, r.checkHealth)
	r.availability.suspend() // a writer that stops leaves its last batch waiting
	for _, t := range r.live {
		t.stopClients()
	}
	// Under load, followers that wait for replica.fetch.min.bytes would never be level with their leaders.
	if r.readers != nil {
		r.readers.Stop()
		r.readers = nil
	}
	for _, t := range r.live {
		r.auditTopic(t, true)
	}
	r.awaitReplicas(recoveryTime)
	r.awaitStored(everything)
	r.awaitWork(r.findOwedWork(false), "after the last round")
	r.awaitErased()
}
