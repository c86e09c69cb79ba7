package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gregor/broker/internal/integrity/setaside"
	"gregor/internal/config/systemtopic"
	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/logdir"
)

// ErrUnexplainedWarning is the violation of a broker that logs a warning or an error which no fault explains.
var ErrUnexplainedWarning = errors.New("a warning without a cause")

// These kinds of warning have several rules.
const (
	leavesTheISR      = "replica is damaged and leaves the ISR"
	copiedAgain       = "replica is set aside and copied from its leader again"
	notListed         = "remote records are not listed"
	newerThanMetadata = "log may be newer than the metadata and is set aside"
)

// warning has the fields of a line of the log. Its kind is the first clause of its message, or the first few.
type warning map[string]string

func parseWarning(line string) warning {
	w := warning{}
	token := func(separator string) (text string) {
		if quoted, err := strconv.QuotedPrefix(line); err == nil && quoted[0] == '"' {
			text, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			line = strings.TrimPrefix(line[len(quoted):], separator)
			return text
		}
		text, line, _ = strings.Cut(line, separator)
		return text
	}
	for line = strings.TrimSpace(line); line != ""; {
		key := token("=")
		w[key] = token(" ")
	}
	return w
}

// is reports whether a warning has one of some kinds. In a kind, N stands for a number.
func (w warning) is(kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool {
		message := w["msg"]
		for i, part := range strings.Split(kind, "N") {
			if i > 0 {
				message = strings.TrimLeft(message, "N0123456789") // the N may also be a letter, as in DNS
			}
			var matches bool
			if message, matches = strings.CutPrefix(message, part); !matches {
				return false
			}
		}
		return message == "" || strings.ContainsAny(message[:1], ",;:") || strings.HasPrefix(message, " (")
	})
}

// failsWith reports whether the error of a warning wraps a sentinel. It compares their texts, because an error that has
// come from another node is only text.
func (w warning) failsWith(sentinel error) bool { return w.errorNames(sentinel.Error()) }

// errorNames reports whether the error of a warning has a name or a value. Some call that field "reason".
func (w warning) errorNames(subject string) bool {
	return strings.Contains(cmp.Or(w["error"], w["reason"]), subject)
}

// partition returns a name such as "a-0", which some warnings have in two fields.
func (w warning) partition() string {
	if w["topic"] == "" {
		return w["partition"]
	}
	return w["topic"] + "-" + w["partition"]
}

// topic returns the one that a warning is about, or "".
func (w warning) topic() string {
	name := w.partition()
	return name[:max(0, strings.LastIndex(name, "-"))]
}

func (w warning) replica() string { return w["on"] + " " + w.partition() }

// causesOn returns what can explain a warning of a node now, or of any node for "".
func (r *run) causesOn(node string) cause {
	causes := byDraw | r.incidents.present(node)
	if r.wasFull(node) {
		causes |= byFullDisk
	}
	if r.wasFull("") {
		causes |= byOutage // the others see a node that cannot work
	}
	hasFault := r.incidents.find(func(i *incident) bool { return i.node == node && i.isPresent() }) != nil
	if hasFault && r.mayHaveUnreadDamage(node) {
		causes |= byDamage
	}
	return causes
}

// hasOutage reports whether a fault or a stop of a node, or of the whole cluster, still has an effect.
func (r *run) hasOutage(node string) bool {
	isOutage := func(i *incident) bool { return i.concerns(node) && i.causes&byOutage != 0 && i.isPresent() }
	return r.wasFull(node) || r.incidents.find(isOutage) != nil
}

// wasFull reports whether a disk of a subject of space has lately been full. A replica that catches up can
// fill one before its broker has removed what is waiting. The writers judge whether that may stop them.
func (r *run) wasFull(subject string) bool {
	return r.space.hasOverflowed(subject) || r.watermarks.mayStop(subject, time.Now().Add(-promisedWait))
}

// mayHaveUnreadDamage reports whether a node was damaged, and no round has ended in which it was started after the
// repair. Some files are only read by a start.
func (r *run) mayHaveUnreadDamage(node string) bool {
	damages := r.incidents.find(func(i *incident) bool { return i.causes&byDamage != 0 && i.node == node })
	if damages == nil {
		return false
	}
	last := damages[len(damages)-1]
	return last.isOpen() || r.incidents.find(func(i *incident) bool {
		isDowntime := i.node == node && !i.injected && i.causes&byOutage != 0
		return isDowntime && i.ended.After(last.healed) && !i.isPresent()
	}) == nil
}

func (r *run) watchWarnings() {
	if !r.options.AnyWarning {
		r.journal.watchWarnings(r.checkWarning)
	}
}

// checkWarning is called with each warning and error that a broker logs.
func (r *run) checkWarning(line string) {
	w := parseWarning(line)
	r.actOn(w)
	isElection := w.is("unclean leader election")
	if (isElection || w.is("unclean leader election may have been stored")) && !r.check(r.checkElection(w, isElection)) {
		return
	}
	if w.is("logs cannot be compacted") && w.failsWith(diskroom.ErrShortage) && !r.check(r.checkWaitForRoom(w)) {
		return
	}
	switch {
	case r.isSymptom(w, r.incidents.presentIn(byLoss, w.topic())), r.isExcused(w):
	case r.awaitsElection(w.topic()) && r.isSymptom(w, true):
		r.earlyWarnings.Store(earlyWarning{w.topic(), strings.TrimSpace(line)}, true)
	default:
		r.failf("%w: %s", ErrUnexplainedWarning, strings.TrimSpace(line))
	}
}

// actOn remembers a warning, or has the operator do what it asks for.
func (r *run) actOn(w warning) {
	switch {
	case w.is("replica is set aside after a recovery", copiedAgain, newerThanMetadata):
		r.setAsideAt.Store(w.replica(), time.Now())
		r.setAsideAt.Store(w["on"], time.Now())
	case w.is("part of a log is set aside", "cannot copy records, so their whole log is set aside",
		"directory of an earlier topic of the same name is set aside", "copy of a partition is set aside",
		"directory has the name of a deleted topic but no topic id", "removing a segment from the log",
		"segments below a log start that has no checksum are renamed"):
		r.setAsideAt.Store(w["on"], time.Now())
	case w.is("this node serves nothing") && w.failsWith(syscall.ENOSPC),
		w.is("partition is offline: its log cannot be opened") && w.failsWith(logdir.ErrNeedsStart):
		r.haltedAt.Store(w["on"], time.Now())
	case w.is("partition is offline: its log cannot be opened") && w.failsWith(syscall.ENOSPC):
		r.recoveryLacksRoom.Store(true)
	case w.is("segment is damaged, and it cannot be repaired in place",
		"segment is damaged, and it cannot be repaired in place from broker N",
		"replica is damaged, but the other in-sync replicas are too few to do without it"):
		if r.draw.sparesNoReplica(w.topic()) {
			go r.lowerMinISR(w.topic())
		}
	case w.is(notListed):
		if h, ends := r.historyOf(w.partition()), r.endsOnFullDisk(w["on"], w.partition()); h != nil && ends != nil {
			go r.giveUpBelow(h, ends[len(ends)-1].localStarts[w.partition()])
		}
	}
}

// isSymptom reports whether the table of symptoms explains a warning, with or without a loss in its topic.
func (r *run) isSymptom(w warning, afterLoss bool) bool {
	here, anywhere := r.causesOn(w["on"])&^byLoss, r.causesOn("")
	if afterLoss {
		here |= byLoss
	}
	if w.is("segment is damaged", "replica is damaged", leavesTheISR) {
		return false // whatever its error is, only damage explains it
	}
	isOfPeer := func(s symptom) bool { return s.causes&byPeerOutage != 0 && w.is(s.kind) }
	if i := slices.IndexFunc(r.symptoms, isOfPeer); i >= 0 {
		s, peer := r.symptoms[i], "node"+cmp.Or(w["broker"], w["leader"], w["node"])
		hasCause := r.hasOutage(w["on"]) || r.hasOutage(peer) || s.causes&r.causesOn(peer) != 0
		return r.journal.excuses(s.excuse(), hasCause)
	}
	for _, s := range r.symptoms {
		// An error can have come from another node.
		hasError := s.failure != nil && s.causes&anywhere != 0 && w.failsWith(s.failure)
		if hasError || (s.kind != "" && s.causes&here != 0 && w.is(s.kind)) {
			return r.journal.excuses(s.excuse(), true)
		}
	}
	return false
}

// isExcused reports whether a warning has a reason that depends on its fields.
func (r *run) isExcused(w warning) bool {
	excuses, node := r.journal.excuses, w["on"]
	causes := r.causesOn(node)
	if excuses(damagedNode, causes&byDamage != 0) {
		return true // any of its files may be wrong in any way, and each has warnings of its own
	}
	switch {
	case w.is("client keeps being refused", "write refused"):
		return r.mayRefuse(w)
	case w.is("replica is damaged", leavesTheISR) && w.failsWith(log.ErrStartDisputed),
		w.is(copiedAgain, notListed):
		return excuses(unrecordedDeletion, r.mayLackLogStart(node, w.partition()))
	case w.is("log lacks records"):
		// The start after that has noted what the replica lacks, and this one finds the note.
		return excuses(unrecordedDeletion, r.mayLackLogStart(node, filepath.Base(w["dir"])))
	case w.is("directory is left alone: its log was set aside", "a compressed, copied or renamed segment is ignored"):
		_, hasSetAside := r.setAsideAt.Load(node) // which has needed a cause
		return excuses(stillSetAside, hasSetAside)
	case w.is("the commit log has the newest records of a partition that is not in the directory"):
		// A start saves them unless a new log of that name has voided them.
		return excuses(unreplayedRecords, r.isFirstStartWithout(w))
	case w.is(newerThanMetadata) && w["reason"] == setaside.Moved:
		// The crash has kept an election from the ledger, so the node cannot tell the move from restored metadata.
		// So has a stop right after a stall, because a stop does not wait for the metadata.
		return excuses(movedAfterCrash, causes&(byCrash|byStall) != 0)
	case w.is("the store has records that this log lost with its directory or in an unclean election"):
		// The leader says that again in each epoch.
		h := r.historyOf(w.partition())
		first, err := strconv.ParseInt(w["first_offset"], 10, 64)
		return excuses(lostStillStored, h != nil && err == nil && h.mayKeepLostSegment(first))
	case w.is("segment has a timestamp in the future"):
		// Retention says that only when it reaches the segment.
		timestamp, err := strconv.ParseInt(w["timestamp"], 10, 64)
		return excuses(datedByWrongClock, err == nil && timestamp <= r.latestWrongTime(node))
	case w.is("waiting records were deleted"):
		return excuses(trimmedWaiting, r.incidents.presentIn(byTrim, w["topic"])) ||
			excuses(earlyDeletion, r.watermarks.mayDelete(w.partition(), time.Now()))
	case w.is("the disk is above " + deletePercent):
		return excuses(earlyDeletion, r.watermarks.mayDelete(node, time.Now()))
	case w.is("a share group reads a compacted topic"):
		h := r.historyOf(w["topic"] + "-0")
		return excuses(compactedQueue, h == nil || h.allowed.compacted) // without a history, it has just been deleted
	case w.is("partition is not moved") && w.failsWith(logdir.ErrNotFound):
		// A disk that hangs or fails can keep the directory of a replica that its broker has given up.
		return excuses(movedReplicaGone, !r.hasDirectory(node, w.partition()) || causes&(byStall|byDiskError) != 0)
	case w.is("objects in the remote store cannot be checked") && w.errorNames(systemtopic.RemoteMetadata):
		return excuses(remoteMetadataAway, r.mayLackRemoteMetadata(node))
	case w.is("almost no space left on the disk: produce requests are rejected; a compaction or a trim has borrowed " +
		"the room for a copy"):
		return excuses(borrowedRoom, r.mayStopForCopy(r.machine(node)))
	case w.failsWith(diskroom.ErrShortage):
		// A move must fit below both watermarks.
		isHeldBack := w.is("a partition cannot be moved to another log directory") && r.watermarks.mayDelete(node, time.Now())
		return excuses(jobWithoutRoom, isHeldBack || r.wasFull(node) || r.lacksRoomForCopy(r.machine(node)))
	case w.failsWith(syscall.ECONNRESET):
		// A machine that loses its power closes no connection. An idle one fails when it is next used.
		return excuses(idleConnection, r.hasJustBeenReset(node) && r.incidents.ever(byCrash, ""))
	case w.failsWith(log.ErrTooLarge) && w.errorNames(tinySegmentBytes):
		return excuses(tinyOffsetSegments, r.hasTinySegments())
	}
	return false
}

// tinySegmentBytes is the drawn offsets.topic.segment.bytes that the writes of a group can exceed.
const tinySegmentBytes = "1024"

// mayRefuse judges a warning whose field "reason" says why a client is refused.
func (r *run) mayRefuse(w warning) bool {
	excuses := r.journal.excuses
	switch w["reason"] {
	case "not_authorized":
		// The application checks again and again that its user is denied these two topics.
		return w["request"] == "Metadata request" && (w["topic"] == "app.forbidden" || w["topic"] == "dlq.app.jobs")
	case "larger_than_segment":
		return excuses(loweredSegments, r.incidents.presentIn(bySmallerSegments, w["topic"]))
	case "commit_too_large":
		return excuses(tinyOffsetSegments, r.hasTinySegments())
	case "offset_out_of_range":
		c, isConsumer := r.consumersByID.Load(w["client"])
		return excuses(overtakenConsumer, isConsumer && c.(*consumer).mayBeOvertaken())
	case "no_internal_topic", "too_few_brokers", "replication_factor":
		return r.causesOn("")&byOutage != 0
	}
	return false
}

func (r *run) hasTinySegments() bool {
	return r.draw.settings["offsets.topic.segment.bytes"] == tinySegmentBytes
}

// hasStartedSince reports whether a node has completed a start that began after a time.
func (r *run) hasStartedSince(node string, t time.Time) bool {
	startedAt, hasStarted := r.startedAt.Load(node)
	return hasStarted && startedAt.(time.Time).After(t)
}

// isFirstStartWithout reports whether the replica of a warning was set aside, and its node has not started since.
func (r *run) isFirstStartWithout(w warning) bool {
	setAsideAt, wasSetAside := r.setAsideAt.Load(w.replica())
	return wasSetAside && !r.hasStartedSince(w["on"], setAsideAt.(time.Time))
}

// awaitsRestart reports whether a node has asked for a restart, and has not started since. It does so if raft has
// removed entries from its log and cannot store their replacements, or if a log that it opens again has a loss.
func (r *run) awaitsRestart(n *node) bool {
	haltedAt, hasHalted := r.haltedAt.LoadAndDelete(n.name())
	return hasHalted && !r.hasStartedSince(n.name(), haltedAt.(time.Time))
}

// mayLackLogStart reports whether a node may have deleted segments of a partition on a full disk, and has ended before
// it could write the new log start. Nothing then distinguishes that deletion from removed files.
func (r *run) mayLackLogStart(node, partition string) bool {
	h := r.historyOf(partition)
	return r.endsOnFullDisk(node, partition) != nil && (h == nil || h.mayHaveMovedStart())
}

func (r *run) endsOnFullDisk(node, partition string) []incident {
	return r.incidents.find(func(i *incident) bool {
		return i.node == node && i.localStarts != nil && i.isPresent() && slices.Contains(i.replicas, partition)
	})
}

// hasJustBeenReset reports whether a connection of a node was reset so lately that the node may still warn of it.
func (r *run) hasJustBeenReset(node string) bool {
	resetAt, wasReset := r.resetAt.Load(node)
	return wasReset && time.Since(resetAt.(time.Time)) < calmDelay
}

// machine returns a copy of a node with the disk of its last process, or nil. Any goroutine may call it.
func (r *run) machine(name string) *node {
	stored, _ := r.machines.Load(name)
	n, _ := stored.(*node)
	return n
}

// hasDirectory reports whether the disk of a node has a replica now.
func (r *run) hasDirectory(name, partition string) bool {
	n := r.machine(name)
	return n != nil && slices.Contains(n.directories(), partition)
}

// mayLackRemoteMetadata reports whether a node, or one with a replica of __remote_log_metadata, has an outage.
func (r *run) mayLackRemoteMetadata(reader string) bool {
	isMetadata := func(dir string) bool { return strings.HasPrefix(dir, systemtopic.RemoteMetadata+"-") }
	needed := []string{reader}
	for name, machine := range r.machines.Range {
		if slices.ContainsFunc(machine.(*node).directories(), isMetadata) {
			needed = append(needed, name.(string))
		}
	}
	// A node that has lost its disk had the replica when its incident began.
	hadReplica := func(i *incident) bool {
		return slices.ContainsFunc(i.replicas, isMetadata) && i.causes&byOutage != 0 && i.isPresent()
	}
	return slices.ContainsFunc(needed, r.hasOutage) || r.incidents.find(hadReplica) != nil
}

// symptom is a kind of warning that some causes explain, or an error that they explain in a warning of any kind.
type symptom struct {
	causes  cause
	kind    string
	failure error
}

func (s symptom) excuse() excuse {
	if s.failure != nil {
		return excuse(fmt.Sprint("error: ", s.failure))
	}
	return excuse(fmt.Sprint("warning: ", s.kind))
}
