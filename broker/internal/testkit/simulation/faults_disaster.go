package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"gregor/broker/internal/quorum/recovery"
	"gregor/internal/protocol/topickey"
)

const (
	lostMajority = "lost-majority"
	lostDisks    = "lost-disks"
)

// disastrousFaults are those that end only when the operator follows the manual. Each has a round of its own.
func disastrousFaults() []fault {
	return []fault{
		{
			name: lostMajority, begin: (*run).beginLostMajority, needs: canRecover,
			disaster: true, destroys: true, causes: byDamage | byDisaster,
		},
		{
			name: lostDisks, begin: (*run).beginLostDisks, needs: canRestore,
			disaster: true, causes: byDisaster,
		},
	}
}

// canRecover leaves out a store, which a recovered cluster may be behind, and tight disks, on which the survivor may
// not be in sync.
func canRecover(d *draw) bool { return d.nodes == replicationFactor && !d.hasStore() && !d.isTight() }

// canRestore leaves out the workloads whose effects a restore takes back or repeats. RunRestores checks those. A
// restore writes all records to one log directory.
func canRestore(d *draw) bool {
	undone := []workload{transactionalWriters, delays, transactions, wholeApplication}
	return d.backup && d.logDirs == 1 && !d.isTight() && !slices.ContainsFunc(undone, d.has)
}

func isNeverRestored(d *draw) bool { return d.disaster != lostDisks }

func mayLackBackup(d *draw) bool { return d.backup && isNeverRestored(d) }

// drawDisaster adds a round with a disaster to half of the setups that allow one, and keeps a copy of each topic
// beyond its reach. If faults are pinned, it takes the disaster among them.
func (d *draw) drawDisaster(random *rand.Rand, pinned []string) {
	for _, f := range disastrousFaults() {
		if slices.Contains(pinned, f.name) || (pinned == nil && f.needs(d) && random.IntN(2) == 0) {
			d.disaster = f.name
		}
	}
	if d.disaster == "" {
		return
	}
	only := step{after: upTo(random, 10*time.Second), fault: d.disaster, hold: upTo(random, maxHold), seed: random.Uint64()}
	// It replaces a round, so that the run costs no more.
	d.rounds[1+random.IntN(len(d.rounds)-1)].steps = []step{only}
	for i, t := range d.topics {
		delete(t.settings, topickey.BackupEnable)
		if d.disaster == lostMajority {
			d.topics[i].replicas = replicationFactor
		} else {
			delete(t.settings, preallocate) // a restore writes real files, so each segment would fill a GiB of memory
		}
	}
}

// beginLostMajority takes the disks of two nodes out of three. The third is in every ISR, so its recovery leaves gaps
// in the logs, but must lose no record.
func (r *run) beginLostMajority(n *node) func() {
	if len(r.nodes) != replicationFactor {
		return func() {}
	}
	survivor := pick(r.random, r.others(n))
	lost := r.others(survivor)
	r.disaster = ofUnknownEnd
	r.allowLoss("")
	r.loseDisks(lost...)
	for _, n := range lost {
		r.incidents.add(&incident{causes: byDamage, node: n.name(), ended: time.Now()})
	}
	return func() {
		// A node that still leads the quorum would write to its log that its stop takes it out of each ISR.
		r.sleep(settleTime)
		r.journal.printf("recover the quorum on %s", survivor.name())
		_ = r.stop(survivor) // without a quorum it cannot hand anything over
		r.kill(survivor)
		disk := recovery.Disk{FS: survivor.disk.stored, MetadataDir: survivor.dir, LogDirs: survivor.logDirs}
		plan, err := recovery.Prepare(r.ctx, disk)
		if r.check(err) {
			_, err = plan.Execute()
			r.check(err)
		}
		r.start(survivor)
		r.sleep(r.between(0, 10*time.Second))
		r.startingInTurn(lost)()
	}
}

// beginLostDisks takes the disks of all nodes. The restore may lose only what came after the last moment of the backup.
func (r *run) beginLostDisks(*node) func() {
	r.awaitBackup()
	r.sleep(r.between(0, 2*backupInterval))
	r.rushWriters()
	promised := r.newestMoment()
	r.disaster = ofRestore
	r.allowLoss("")
	for _, h := range r.histories() {
		h.noteBackup(promised)
	}
	r.loseDisks(r.nodes...)
	return func() {
		r.journal.printf("restore the backup")
		r.restore(time.Time{})
		r.startingInTurn(r.nodes)()
		for _, t := range r.live {
			r.restartConsumers(t) // the cluster has a new id
		}
	}
}

// noteBackup takes the time of the moment that a restore will have at least.
func (h *history) noteBackup(moment time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backedUp = moment
}
