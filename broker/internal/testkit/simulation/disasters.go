package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/memstore"
	"gregor/internal/admin/inventory"
	"gregor/internal/problem"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

const (
	backupInterval = 5 * time.Second
	// maxBackupAge is what a sound cluster with a sound store may lose.
	maxBackupAge = 10 * time.Second
	maxStoreTime = 200 * time.Millisecond
)

// ErrBackup is the violation of a backup that is too old, or fails without a word.
var ErrBackup = errors.New("the backup does not keep up")

// disaster is the last minutes of a cluster.
type disaster struct {
	*run
	// promised is the newest moment that a broker has called restorable.
	promised time.Time
	// at is the time to restore, or zero for the newest moment.
	at time.Time
}

// disasters returns what can precede the loss of all disks, by name.
func disasters() map[string]func(*disaster) {
	return map[string]func(*disaster){
		"no-warning":    (*disaster).noWarning,
		"failing-store": (*disaster).storeFails,
		"mid-commit":    (*disaster).cutMeetsCommit,
		"crashes":       (*disaster).nodesCrash,
		"outage":        (*disaster).storeIsAway,
		"mistake":       (*disaster).mistake,
	}
}

// RunRestores destroys all disks under the application, and restores it from the store. It does so once for each of
// sizes after the first, which are the numbers of nodes and must not grow. It must be called like
// RunDrawn.
func RunRestores(o Options, sizes ...int) Result {
	o.Application = true
	w := newWorld(o)
	faults := schedule(w.random, passingFaults(), 0)
	r := w.startWithApplication(sizes[0])
	for i, size := range sizes[1:] {
		r.survive(faults[i])
		d := &disaster{run: r}
		d.strike(pick(w.random, slices.Sorted(maps.Keys(disasters()))))
		r = w.newCluster(size, r.store)
		r.restore(d.at)
		if w.ctx.Err() != nil {
			break
		}
		w.app.Moved(apptest.Move{Path: inventory.RestoreMoment, CopiedUpTo: d.promised, OneMoment: true})
		r.startNodes()
		r.startApplication()
		r.awaitBackup()
	}
	return w.end()
}

func (d *disaster) strike(name string) {
	d.impairStore(0)
	d.promised = d.awaitBackup()
	d.journal.printf("the disaster %s begins", name)
	disasters()[name](d)
	d.sleep(d.between(0, pick(d.random, []time.Duration{2 * maxStoreTime, backupInterval}))) // often within an upload
	d.notePromise()
	d.journal.printf("all disks are lost; everything up to %v ago must come back", time.Since(d.promised))
	d.loseDisks(d.nodes...)
	d.app.Kill()
}

// impairStore makes every call to the store take time, and a share of them fail, hang, or take effect late or twice.
func (r *run) impairStore(share float64) {
	seed := r.random.Uint64()
	decide, delays := memstore.Random(seed, share), seedtest.New(seed+1)
	r.store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
		time.Sleep(time.Duration(delays.Int64N(int64(maxStoreTime))))
		return decide(op, key)
	})
}

// newestMoment returns the latest time that a running broker reports as restorable, or zero.
func (r *run) newestMoment() (newest time.Time) {
	for _, n := range r.nodes {
		if n.process == nil || !n.process.serving.Load() {
			continue
		}
		if status := n.process.backups.Status(); status.Newest.After(newest) {
			newest = status.Newest
		}
	}
	return newest
}

// awaitBackup waits for a moment that has everything so far, and returns its time.
func (r *run) awaitBackup() time.Time {
	now := time.Now()
	r.await(ErrBackup, "storing a moment", recoveryTime, func() error {
		if newest := r.newestMoment(); newest.Before(now) {
			return fmt.Errorf("the newest is %v old", time.Since(newest))
		}
		return nil
	})
	return r.newestMoment()
}

func (d *disaster) notePromise() {
	if newest := d.newestMoment(); d.at.IsZero() && newest.After(d.promised) {
		d.promised = newest
	}
}

// workThroughCut keeps the application busy until the next cut is due. At its usual pace, hardly any cut would meet a
// transaction.
func (d *disaster) workThroughCut() {
	d.notePromise()
	due := time.Now().Add(backupInterval - time.Since(d.promised)%backupInterval)
	lead := pick(d.random, []time.Duration{40 * time.Millisecond, 100 * time.Millisecond})
	d.sleep(time.Until(due) - d.between(0, lead))
	for time.Since(due) <= 0 && d.sleep(d.between(time.Millisecond, 20*time.Millisecond)) {
		d.app.Rush()
	}
}

func (d *disaster) noWarning() {
	for range 2 + d.random.IntN(4) {
		d.workThroughCut()
		if age := time.Since(d.newestMoment()); age > maxBackupAge {
			d.failf("%w: the newest moment is %v old, although nothing has failed", ErrBackup, age)
		}
	}
}

// cutMeetsCommit looks for a moment in which a commit writes its markers, and lets no later one be stored.
func (d *disaster) cutMeetsCommit() {
	d.store.SetFaults(nil)
	for range 20 {
		d.workThroughCut()
		d.sleep(time.Second)
		stored, _, err := backup.Load(d.ctx, d.store)
		if !d.check(err) || len(stored.Moment.Committing) > 0 {
			break
		}
	}
	d.store.SetFaults(failAll)
}

func failAll(memstore.Op, string) memstore.Fault { return memstore.Fail }

func (d *disaster) storeFails() {
	d.impairStore(pick(d.random, []float64{0.1, 0.3}))
	for range 2 + d.random.IntN(12) {
		d.workThroughCut()
		d.store.Repeat()
	}
}

// nodesCrash takes the power from nodes during uploads. Some are still down or starting at the end.
func (d *disaster) nodesCrash() {
	d.impairStore(0.05)
	for range 2 + d.random.IntN(12) {
		d.workThroughCut()
		d.sleep(d.between(0, 2*maxStoreTime))
		d.notePromise()
		victim := pick(d.random, d.nodes)
		down := slices.IndexFunc(d.nodes, func(n *node) bool { return n.process == nil })
		switch {
		case d.random.IntN(2) == 0:
		case down >= 0:
			d.start(d.nodes[down])
		default:
			d.journal.printf("%s loses power", victim.name())
			d.cutPower(victim)
		}
	}
}

// storeIsAway requires that health tells of an outage, while the application goes on.
func (d *disaster) storeIsAway() {
	d.workThroughCut()
	d.sleep(d.between(0, 2*maxStoreTime))
	d.store.SetFaults(failAll)
	tells := func(p problem.Problem) bool {
		return p.Kind == problem.RemoteBackup || p.Kind == problem.RemoteStoreUnavailable
	}
	d.await(ErrBackup, "reporting the outage", recoveryTime, func() error {
		for _, n := range d.nodes {
			if slices.ContainsFunc(n.process.checks.Problems(), tells) {
				return nil
			}
		}
		return errors.New("no node has a problem with the store")
	})
}

// mistake goes back to a time since which segments have been tiered and compacted, and two topics have been deleted.
func (d *disaster) mistake() {
	d.noWarning()
	d.promised = d.awaitBackup()
	d.workThroughCut()
	d.at = time.Now().Add(time.Second)
	d.sleep(d.between(2*time.Second, 30*time.Second))
	client := d.app.Operator(d.addresses())
	defer client.Close()
	deleted, err := kadm.NewClient(client).DeleteTopics(d.ctx, apptest.Ledger, apptest.Table)
	d.check(errors.Join(err, deleted.Error()))
	d.sleep(d.between(0, 20*time.Second))
}
