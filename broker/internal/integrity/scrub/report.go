package scrub

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/log"
)

// repairShown is how long a repair is reported as a warning. It is a sign of a failing disk.
const repairShown = time.Hour

// maxNamed bounds the damaged segments that the health check names. The log has them all.
const maxNamed = 20

const restoreFile = "stop the broker and restore the file from a backup"

// isUnreadable reports whether the disk has failed to read d. That can pass, and says nothing about the bytes.
func isUnreadable(d log.Damage) bool { return errors.Is(d.Err, syscall.EIO) }

// describe describes damage that was repaired from source, or remains because of why. left is all the damage that
// remains in its segment.
func describe(p *replica.Partition, d log.Damage, left []log.Damage, source int32, why error) protocol.ScrubFinding {
	id := p.ID()
	f := protocol.ScrubFinding{
		Topic: id.Topic, Partition: id.Partition, File: d.File, Position: d.Pos, Bytes: d.End - d.Pos,
		FirstOffset: d.First, LastOffset: d.Next - 1, Error: d.Err.Error(), Repaired: why == nil,
	}
	if why == nil {
		f.Source = &source
		return f
	}
	fix := fixFor(p, d, left)
	switch {
	case errors.Is(why, errNoPatch):
		fix = repair.AwaitRebuild(p)
	case !errors.Is(why, errAlone):
		fix = advice.Textf("it is repaired as soon as one does, and if all are damaged there, %s", fix)
	}
	if isUnreadable(d) {
		fix = advice.Textf("the file may be intact, so first check the disk and the kernel's log, and run %s; "+
			"if reads still fail, %s", advice.Command("cluster scrub", advice.Operand(id.Topic)), fix)
	}
	f.Reason = why.Error()
	f.Fix = f.Advice.Add(fix)
	return f
}

// fixFor says what to do about d, of which there is no intact copy. left is all such damage in its segment.
func fixFor(p *replica.Partition, d log.Damage, left []log.Damage) advice.Text {
	id, end := p.ID(), following(p.Log, d.Segment, min(d.First, d.Next-1), p.Log.EndOffset())
	if len(left) == 1 && d.First == end {
		return advice.Textf("the file goes on after its last offset, as when it is restored after a split; stop the "+
			"broker, keep a copy elsewhere, shorten %s to %d bytes and start the broker", d.File, d.Pos)
	}
	if t := systemtopic.Named(id.Topic); t != nil { // it cannot be trimmed, and no load skips damage
		return advice.Textf("%s, since the topic holds %s; or %s", restoreFile, t.Holds, cutOut(d, left, end))
	}
	canTrim := p.Topic.Config().CleanupPolicy.Delete
	trim := func(before int64) advice.Line {
		return advice.Command("topic trim", advice.Operand(id.Topic), "-p", id.Partition, "--before", before)
	}
	if slices.ContainsFunc(left, func(d log.Damage) bool { return d.BadHeader }) {
		text := advice.Textf("a batch header is damaged, so read_committed consumers and searches by time can fail at "+
			"offsets %d to %d, and retention can stop there; %s, move read_uncommitted consumers to offset %d",
			d.Segment.Base(), end-1, restoreFile, d.Next)
		if canTrim && end < p.Log.EndOffset() { // only a trim that deletes the file gets rid of the header
			text = advice.Textf("%s, give up this segment and all before it with %s", text, trim(end))
		}
		return advice.Textf("%s, or %s", text, cutOut(d, left, end))
	}
	skip := fmt.Sprintf("%s, move consumers to offset %d", restoreFile, d.Next)
	if !canTrim {
		return advice.Textf("%s, or %s", skip, cutOut(d, left, end))
	}
	if canSalvage(left) {
		return advice.Textf("%s, give up all records before it with %s, or %s", skip, trim(d.Next), cutOut(d, left, end))
	}
	return advice.Textf("%s, or give up all records before it with %s", skip, trim(d.Next))
}

func canSalvage(all []log.Damage) bool {
	return !slices.ContainsFunc(all, func(d log.Damage) bool { return !d.Salvageable })
}

// cutOut says how to take all damage out of a segment whose offsets are below end. Where that must be done by hand, the
// batches after each place get their own segment. Each step shortens the file, so they go backwards, and are given only
// for the first place.
func cutOut(d log.Damage, all []log.Damage, end int64) advice.Text {
	const byHand = "cut out the damage: stop the broker, %sstart the broker and do what %s " +
		"says about the missing offsets, which can cost the earlier records too if a transaction was open there"
	if canSalvage(all) {
		return advice.Textf("cut out the damage with %s and its choice salvage, which can cost the earlier records "+
			"too if a transaction was open there", decision.Command(problem.DamagedSegment.Name))
	}
	if len(all) > 0 && all[0].Pos < d.Pos {
		return advice.Textf("cut out the damage with the steps for offset %d, which cover the whole file", all[0].First)
	}
	var steps strings.Builder
	for _, d := range slices.Backward(all) {
		if d.Next < end && d.End < d.Segment.Size() {
			rest := filepath.Join(filepath.Dir(d.File), fmt.Sprintf("%020d.log", d.Next))
			fmt.Fprintf(&steps, "copy all but the file's first %d bytes to %s, ", d.End, rest)
		}
		fmt.Fprintf(&steps, "shorten %s to %d bytes, ", d.File, d.Pos)
	}
	return advice.Textf(byHand, steps.String(), advice.Command("health"))
}

// repairNote is the latest repair, and how many there have been with less than repairShown between them.
type repairNote struct {
	protocol.ScrubFinding
	at    time.Time
	count int
}

func (s *Scrubber) noteRepair(p *replica.Partition, d log.Damage, source int32) {
	f := describe(p, d, nil, source, nil)
	from := "another replica"
	if source == fromBackup {
		from = "the backup"
	}
	s.logger.Warn("damaged records have been repaired from "+from+"; check this broker's disk",
		"partition", p.ID().String(), "file", f.File, "position", f.Position, "first_offset", f.FirstOffset,
		"last_offset", f.LastOffset, "source", source, "error", f.Error)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.lastRepair.at) > repairShown {
		s.lastRepair.count = 0
	}
	s.lastRepair = repairNote{f, time.Now(), s.lastRepair.count + 1}
	s.repairs.Add(1)
}

// problems only warns. A broker that failed its readiness probe would lose its clients for one damaged batch.
func (s *Scrubber) problems() (all []problem.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	self := s.config.Replicas.NodeID()
	oldestFirst := slices.SortedFunc(maps.Values(s.damaged), func(a, b *damagedSegment) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.first.File, b.first.File))
	})
	for i, d := range oldestFirst[:min(len(oldestFirst), maxNamed)] {
		what, f := "another damaged segment, found", &d.first
		if i == 0 {
			what = prose.Count(len(s.damaged), "damaged segment") + ", first found"
		}
		all = append(all, problem.Problem{
			Kind: problem.DamagedSegment, Subject: problem.Broker(self),
			Cause: fmt.Sprintf("broker %d has %s in %s at offsets %d to %d, and %s",
				self, what, f.File, f.FirstOffset, f.LastOffset, f.Reason),
			Fix: f.Fix, Advice: f.Advice, Command: decision.Command(problem.DamagedSegment.Name),
		})
	}
	if r := &s.lastRepair; r.count > 0 && time.Since(r.at) < repairShown {
		all = append(all, problem.Problem{
			Kind: problem.RepairedSegment, Subject: problem.Broker(self),
			Cause: fmt.Sprintf("broker %d has repaired damage in %s from intact copies, last in %s at offsets %d to %d",
				self, prose.Count(r.count, "place"), r.File, r.FirstOffset, r.LastOffset),
			Fix: "check its disk",
		})
	}
	return all
}

// Stats are the figures of a Scrubber since its start.
type Stats struct {
	ReadBytes, Passes int64
	// Found and Repairs count places with damage, and Reindexed segments whose indexes were rebuilt.
	Found, Repairs, Reindexed int64
	Damaged                   int64 // segments that are damaged now
	FinishedMs                int64 // when the last pass ended, also before the start; 0 if none has
}

// Stats returns the current figures.
func (s *Scrubber) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{
		ReadBytes: s.readBytes.Load(), Passes: s.passes.Load(), Found: s.found.Load(), Repairs: s.repairs.Load(),
		Reindexed: s.reindexed.Load(), Damaged: int64(len(s.damaged)), FinishedMs: s.finishedMs.Load(),
	}
}
