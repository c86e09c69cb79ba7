package simulation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"gregor/broker/internal/replication/lostend"
	"gregor/internal/problem"
	"gregor/log/skipped"
)

// settleTime is how long a node must have run without a fault before its cluster must count on it.
const settleTime = 10 * time.Second

// ErrNeedlessGap is the violation of skipped offsets, or of a report of lost records, in a partition to which nothing
// has happened that can lose records.
var ErrNeedlessGap = errors.New("a gap or a report of lost records without a cause")

// setbacks is what has happened to a partition that can lose records. The lock of its history guards it.
type setbacks struct {
	// requested and elected say that in this round the operator has asked for an unclean election, and that the
	// controller has held one.
	requested, elected bool
	elections          int
	lastElection       time.Time
	// uncleanEpoch is the leader epoch of the last unclean election that is known.
	uncleanEpoch int32
	// inRound has the causes of a loss that the last audit has found, and inRun those of all audits.
	inRound, inRun risk
	// safeBelow is the offset below which the causes in inRound can have taken no record.
	safeBelow int64
	// lostBelow is where the log ended after the last round that may have lost records.
	lostBelow int64
	// judged counts the entries that have been searched for gaps.
	judged int
}

// requestElection notes that the operator asks for an unclean election.
func (h *history) requestElection() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.setbacks.requested = true
}

func (h *history) setbacksSoFar() setbacks {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.setbacks
}

// mayKeepLostSegment reports whether a segment in the store that begins at an offset may have records which an earlier
// round has lost. Such a segment stays until the log start passes it.
func (h *history) mayKeepLostSegment(first int64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(first, h.start) < h.setbacks.lostBelow
}

// historyOf returns that of a partition such as "a-0", or nil if it is not in a drawn topic that exists.
func (r *run) historyOf(partition string) *history {
	all := r.histories()
	if i := slices.IndexFunc(all, func(h *history) bool { return h.partition.String() == partition }); i >= 0 {
		return all[i]
	}
	return nil
}

// requireResumedSyncs is called between rounds. It ends the allowance of the topics whose flush.messages is 1 again,
// once their brokers have had the time and the room to sync the earlier records and to store that.
func (r *run) requireResumedSyncs() {
	if time.Since(r.repairedAt) < settleTime || r.causesOn("")&byFullDisk != 0 {
		return
	}
	for _, t := range r.live {
		// The request may have failed, or an earlier one may have taken effect after it.
		if t.allowed.unsynced.Load() && t.allowed.wantsSyncs.Load() && r.awaitPolicy(t.name).syncs {
			r.journal.printf("%s must sync again", t.name)
			t.allowed.unsynced.Store(false)
		}
	}
}

// mayHaveShortened reports whether one of some causes has hit a replica of a partition in this round, and no other
// replica is sure to have kept running.
func (r *run) mayHaveShortened(t *drawnTopic, h *history, causes cause) bool {
	// A broker cannot tell a log that it has yet to create from one that it has lost.
	isNew := h.index >= t.partitions && h.setbacksSoFar().judged == 0
	open := r.incidents.find((*incident).isOpen)
	faults, nodes, isHit := 0, map[string]bool{}, false
	for _, i := range open {
		if i.injected {
			faults++
		}
		if i.causes&byDiskError != 0 {
			faults++ // a leader that cannot read drops its followers before its machine is restarted
		}
		if i.node != "" {
			nodes[i.node] = true
		}
		isHit = isHit || (i.causes&causes != 0 && (isNew || slices.Contains(i.replicas, h.partition.String())))
	}
	// A follower on a tight disk can leave the ISR without a fault.
	isAlone := faults <= 1 && len(nodes) == 1 && t.replicas > 1 && !r.draw.isTight()
	return isHit && !isAlone
}

// causesOfLoss returns the causes for which a partition may have lost its end in this round.
func (r *run) causesOfLoss(t *drawnTopic, h *history) risk {
	happened := r.disaster
	if h.allowed.unsynced.Load() && r.mayHaveShortened(t, h, byPowerCut|byDiskError) {
		happened |= ofUnsyncedWrites
	}
	if r.mayHaveShortened(t, h, byDamage) {
		happened |= ofUnknownEnd
	}
	if h.setbacksSoFar().elected {
		happened |= ofUncleanElection
	}
	return happened
}

// settleLosses ends the round for a partition, and returns the causes for which it may lack records.
func (r *run) settleLosses(t *drawnTopic, h *history) risk {
	happened := r.causesOfLoss(t, h)
	var safeBelow int64
	if happened == ofUnsyncedWrites {
		safeBelow = r.lowestSyncedEnd(h)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &h.setbacks
	s.requested, s.elected = false, false
	s.inRound, s.inRun = happened, s.inRun|happened
	s.safeBelow = safeBelow
	return happened &^ ofUnknownEnd
}

// lowestSyncedEnd returns the offset below which each replica had synced its log, whenever its process ended in this
// round.
func (r *run) lowestSyncedEnd(h *history) int64 {
	lowest := int64(math.MaxInt64)
	for _, i := range r.incidents.find((*incident).isOpen) {
		if end, hadReplica := i.syncedEnds[h.partition.String()]; hadReplica {
			lowest = min(lowest, end)
		}
	}
	return lowest
}

// checkGaps requires a cause in this round for each gap between the acknowledged offsets that is new.
func (h *history) checkGaps() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	next := int64(0)
	for _, e := range h.entries {
		if e.offset < 0 {
			continue
		}
		if e.number >= h.setbacks.judged {
			h.setbacks.judged = e.number + 1
			if e.offset-next >= skipped.MinOffsets/2 && h.setbacks.inRound == 0 {
				return fmt.Errorf("%w: %s skips the offsets from %d to %d", ErrNeedlessGap, h.name, next, e.offset)
			}
		}
		next = e.offset + 1
	}
	return nil
}

// checkLossReports requires a cause for each report of lost records that is new. It follows the audits of a round.
func (r *run) checkLossReports() error {
	p := r.nodes[0].process
	reports, _, err := (&lostend.Reports{Tree: p.tree, Catalog: p.catalog, Now: time.Now}).Read(r.ctx)
	for _, report := range reports {
		partition := report.Topic + "-" + strconv.Itoa(int(report.Partition))
		name := fmt.Sprint(report.TopicID, partition, report.LeaderEpoch, report.Cause)
		if _, isJudged := r.lossReports.LoadOrStore(name, true); isJudged {
			continue
		}
		var causes risk
		if h := r.historyOf(partition); h != nil {
			s := h.setbacksSoFar()
			causes = s.inRound
			if report.Cause == lostend.BehindBackup {
				causes = s.inRun // the backup finds that out later
			}
		}
		// A recovery concerns every partition, also those without a history.
		isRecovered := report.Cause == lostend.Recovery && r.incidents.present("")&byDisaster != 0
		if causes == 0 && !isRecovered {
			r.failf("%w: %s is said to have lost records, with the cause %s", ErrNeedlessGap, partition, report.Cause)
		}
	}
	return err
}

// hasHadSetback reports whether something has ever happened to a partition of the topic that can lose records.
func (t *drawnTopic) hasHadSetback() bool {
	return slices.ContainsFunc(t.histories(), func(h *history) bool { return h.setbacksSoFar().inRun != 0 })
}

// checkLossReported requires that health tells of the records that a topic has lost.
func (r *run) checkLossReported(topic string) error {
	problems, err := r.problems()
	if err != nil {
		return err
	}
	for _, p := range problems {
		if p.Kind == problem.RecordsLost && p.Subject == problem.Topic(topic) {
			return nil
		}
	}
	return fmt.Errorf("%s has lost records, and health does not report %s for it", topic, problem.RecordsLost.Name)
}
