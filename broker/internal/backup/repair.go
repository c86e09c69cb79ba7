package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
)

const repairQuestion relay.Question[repairRequest, struct{}] = "backup.repair"

const (
	// A backup that changes has two objects probed at once. An idle one has one, to stay below four requests a minute.
	busyProbeInterval, idleProbeInterval = 30 * time.Second, 110 * time.Second
	// probeTimeout keeps a store that hangs from holding up a stop that has nothing to store.
	probeTimeout = 3 * time.Second
	// maxReported limits a repairRequest. The listing that follows finds the other packs that are missing.
	maxReported = 1000
	// maxReports is how many of them are kept for the next round.
	maxReports = 64
)

// The objects that are probed.
const (
	probedTree = iota
	probedIndex
	probedPack
	probeTargets
)

type repairRequest struct {
	// Packs could not be read. A listing does not show one whose content is wrong.
	Packs []extents.Pack `json:"packs,omitempty"`
}

// damageReports collects the repairRequests until the next round.
type damageReports struct {
	mu       sync.Mutex
	requests []repairRequest
}

// damage is what the recorder knows to be wrong with the newest moment.
type damage struct {
	// lost has the packs to store again. unreadable has those of them that a read has failed on.
	lost, unreadable map[extents.Pack]bool
	// lostIndex lasts until the next full index.
	lostIndex bool
	// unlisted lasts from a failed probe until a listing has shown what else is missing.
	unlisted bool
	// failure is why the last step of the repair has failed, or nil.
	failure error

	// wholeSince is the first whole moment after a repair, which awaitsWhole waits for. Earlier ones may be gone.
	wholeSince  time.Time
	awaitsWhole bool

	probedAt     time.Time
	probedNumber int64
	probed       [probeTargets]time.Time // when each was last probed
}

func (d *damage) exists() bool { return len(d.lost) > 0 || d.lostIndex || d.unlisted }

// Repair has the controller store a full index and look for lost objects, in its next round and not only within the
// hour. With packs it does so only if the newest moment needs any, and stores their records again. It does nothing for
// a nil Service.
func (s *Service) Repair(ctx context.Context, packs ...extents.Pack) {
	if s == nil {
		return
	}
	caller, request := s.config.Asking.Self(), repairRequest{packs[:min(len(packs), maxReported)]}
	_, _ = relay.Ask(ctx, caller, caller.Cluster().Controller, repairQuestion, request) // a new one looks anyway
}

// ReportDamage takes the errors of Load or extents.Download. It logs the first that shows damage, and calls Repair.
func (s *Service) ReportDamage(ctx context.Context, errs ...error) {
	for _, err := range errs {
		if s == nil || !unusable(err) && !errors.Is(err, ErrNone) {
			continue
		}
		s.config.Logger.Error("a part of the backup cannot be read, and is stored again if the logs have it", "error", err)
		if pack, found := extents.FaultyPack(err); found {
			s.Repair(ctx, pack)
		} else {
			s.Repair(ctx)
		}
		return
	}
}

func (s *Service) answerRepair(_ context.Context, in repairRequest) (struct{}, error) {
	s.reports.mu.Lock()
	defer s.reports.mu.Unlock()
	s.reports.requests = append(s.reports.requests, in)
	s.reports.requests = s.reports.requests[max(0, len(s.reports.requests)-maxReports):]
	return struct{}{}, nil
}

func (d *damageReports) take() []repairRequest {
	d.mu.Lock()
	defer d.mu.Unlock()
	requests := d.requests
	d.requests = nil
	return requests
}

// collectReports ignores the packs that it knows of, because a reader that waits for one reports it again and again.
func (r *recorder) collectReports() {
	for _, request := range r.reports.take() {
		if len(request.Packs) == 0 {
			r.beginRepair()
		}
		used := r.logs.Packs()
		for _, pack := range request.Packs {
			if used[pack] > 0 && !r.damage.unreadable[pack] {
				r.noteUnreadable(pack)
			}
		}
	}
}

func (r *recorder) noteUnreadable(pack extents.Pack) {
	r.damage.lost[pack], r.damage.unreadable[pack] = true, true
	r.rewrittenAt = time.Time{}
	r.beginRepair()
}

// beginRepair makes the listing due, and a full index too, because a listing does not show a damaged one.
func (r *recorder) beginRepair() { r.expiredAt, r.chained = time.Time{}, false }

// acceptListing takes what an expiry has found missing.
func (r *recorder) acceptListing(e *expiry) {
	d := &r.damage
	d.lost, d.lostIndex, d.unlisted = e.lost, d.lostIndex || e.lostIndex, d.unlisted && !e.followsProbe
	maps.Copy(d.lost, d.unreadable)
	if e.lostIndex || len(d.lost) > 0 {
		r.chained, r.rewrittenAt = false, time.Time{}
	}
}

// probe reads a byte of the oldest objects that the newest moment needs, and of its metadata. Whatever empties the
// backup or expires objects by their age takes those. With force, it reads all of them, even if no probe is due.
func (r *recorder) probe(ctx context.Context, force bool) {
	d := &r.damage
	busy, interval := force || r.number != d.probedNumber, idleProbeInterval
	if busy {
		interval = busyProbeInterval
	}
	if _, outage := r.config.Outage(); outage != nil || d.unlisted || !force && time.Since(d.probedAt) < interval {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	pack, hasPack := r.oldestPack()
	due := d.nextProbes(busy, force)
	var errPack, errIndex, errTree error
	if hasPack && due[probedPack] {
		errPack = pack.Probe(ctx, r.config.Store)
	}
	if r.chained && (due[probedIndex] || !busy && !hasPack && due[probedPack]) {
		errIndex = r.objects.probe(ctx, indexKey(r.last.Delta.Base))
	}
	if r.chained && due[probedTree] {
		errTree = r.objects.probe(ctx, r.last.Tree)
	}
	d.probedAt, d.probedNumber = time.Now(), r.number
	if unusable(errPack) {
		r.noteUnreadable(pack)
	}
	if unusable(errPack) || unusable(errIndex) || unusable(errTree) {
		d.unlisted = true
		r.beginRepair()
	}
}

// oldestPack leaves out those that are known to be lost.
func (r *recorder) oldestPack() (oldest extents.Pack, found bool) {
	for _, l := range r.logs {
		for _, e := range l.Extents {
			if e.Size > 0 && (!found || e.Pack.Number < oldest.Number) && !r.damage.lost[e.Pack] {
				oldest, found = e.Pack, true
			}
		}
	}
	return oldest, found
}

// nextProbes chooses the object that has waited longest. A busy backup always has its pack probed beside that.
func (d *damage) nextProbes(busy, all bool) (due [probeTargets]bool) {
	candidates := d.probed[:]
	if busy {
		candidates, due[probedPack] = d.probed[:probedPack], true
	}
	due[slices.Index(candidates, slices.MinFunc(candidates, time.Time.Compare))] = true
	for target := range due {
		if due[target] = due[target] || all; due[target] {
			d.probed[target] = time.Now()
		}
	}
	return due
}

func (o objects) probe(ctx context.Context, key string) error {
	body, err := o.store.Get(ctx, key, 0, 1)
	if err != nil {
		return err
	}
	return body.Close()
}

// forgetRepaired follows a stored moment.
func (r *recorder) forgetRepaired() {
	d := &r.damage
	d.lostIndex = false
	if len(d.lost) == 0 {
		return
	}
	used := r.logs.Packs()
	replaced := func(p extents.Pack, _ bool) bool { return used[p] == 0 }
	maps.DeleteFunc(d.lost, replaced)
	maps.DeleteFunc(d.unreadable, replaced)
}

// reportDamage tells health and the age. No moment is known to be whole until the repair has ended.
func (r *recorder) reportDamage() {
	d := &r.damage
	if d.exists() {
		r.wholeAt, d.awaitsWhole = time.Time{}, true
		r.repairing.Report(jobs.Lasting(d.err()))
		return
	}
	d.failure = nil
	r.repairing.Report(nil)
	if d.awaitsWhole && !r.wholeAt.IsZero() {
		d.wholeSince, d.awaitsWhole = r.wholeAt, false
	}
}

// noteRepair takes the result of a rewrite or a listing. Their own jobs report a failure only after a long time.
func (r *recorder) noteRepair(failure error) {
	d := &r.damage
	if !d.exists() {
		return
	}
	if failure != nil && d.failure == nil {
		r.config.Logger.Error("the repair of the backup has failed, and is tried again", "error", failure)
	}
	d.failure = failure
}

func (d *damage) err() error {
	err := errors.New("the store has lost some of its objects")
	if len(d.lost) > 0 {
		err = fmt.Errorf("the store has lost or damaged %s with its records", prose.Count(len(d.lost), "object"))
	}
	if d.failure != nil {
		return fmt.Errorf("%w, and the repair fails: %v", err, d.failure)
	}
	return err
}

// checkRepaired keeps a broker that stops from taking a moment that cannot be restored for its last.
func (r *recorder) checkRepaired() error {
	if r == nil || !r.damage.exists() {
		return nil
	}
	return fmt.Errorf("%w, and %w", r.damage.err(), errCatchingUp)
}
