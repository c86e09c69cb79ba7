package simulation

import (
	"fmt"
	"slices"

	"gregor/broker/internal/testkit/simulation/campaign"
)

// excuse is a reason for which a check lets pass what would otherwise be a violation. Each kind of warning in the table
// of symptoms is one too.
type excuse string

const (
	// These are about records.
	requestedElection excuse = "an unclean election that the operator has requested passes over a sound replica"
	earlierAttempt    excuse = "a second unclean election brings back an earlier attempt of a write"
	passedInGap       excuse = "a second unclean election brings back records that a consumer has passed"
	hiddenByTrim      excuse = "a trim that has failed hides records from a consumer"
	resetToEnd        excuse = "a consumer that has missed a record resets to the end"
	storedAgain       excuse = "a retry after the deletion of a delayed record stores it again"
	gapInStore        excuse = "a trim passes a gap that only a failing store has"
	lostMarker        excuse = "a transaction of version 1 hangs after a loss until the operator ends it"
	compactedOutcome  excuse = "a transaction of version 2 hangs after a loss, because compaction has removed its outcome"
	forgottenProducer excuse = "a transaction is aborted, because a new replica has no batch of its producer"
	otherLeader       excuse = "a new or a deposed leader lacks the earlier batches of a producer"
	leftToRetention   excuse = "a node that has restarted leaves trimmed records to retention"
	starvedStop       excuse = "a node with two percent of a CPU is killed before its stop is complete"
	outrunRemoval     excuse = "the first writes fill a disk faster than its deleted files are removed"
	staleCommitLog    excuse = "a damaged commit log keeps deleted records until the operator deletes it"
	trimEndsInGap     excuse = "the store keeps lost records until the log start has passed their gap"
	workOnFullDisk    excuse = "a full disk stops a replica before retention or compaction is done"

	// These are about warnings.
	damagedNode        excuse = "a node with damaged files warns of anything"
	unrecordedDeletion excuse = "a replica counts as damaged after a deletion on a full disk"
	stillSetAside      excuse = "a start mentions a log that was set aside"
	lostStillStored    excuse = "a leader mentions a segment in the store that an earlier round has lost"
	unreplayedRecords  excuse = "the commit log has records of a log that was set aside"
	movedAfterCrash    excuse = "a node keeps a moved replica after its crash or stall"
	idleConnection     excuse = "an idle connection fails after a crash"
	trimmedWaiting     excuse = "a trim deletes delayed records"
	overtakenConsumer  excuse = "the log start keeps overtaking a consumer"
	loweredSegments    excuse = "a batch exceeds a segment.bytes that was lowered"
	tinyOffsetSegments excuse = "a commit exceeds offsets.topic.segment.bytes"
	earlyDeletion      excuse = "a disk is above gregor.disk.delete.percent"
	jobWithoutRoom     excuse = "a job waits for room on a tight disk"
	borrowedRoom       excuse = "producers wait for a copy that needs nearly all free space"
	compactedQueue     excuse = "a queue reads a compacted topic"
	movedReplicaGone   excuse = "a move between disks names a replica that its node lacks"
	datedByWrongClock  excuse = "a segment keeps the date that a wrong clock gave it"
	remoteMetadataAway excuse = "a scrub of the store lacks __remote_log_metadata"
)

// allExcuses returns the names of all, so that a campaign can list those that no seed has needed.
func allExcuses() (names []string) {
	for _, e := range []excuse{
		requestedElection, earlierAttempt, passedInGap, hiddenByTrim, resetToEnd, storedAgain, gapInStore,
		lostMarker, compactedOutcome, damagedNode, unrecordedDeletion, stillSetAside, unreplayedRecords,
		movedAfterCrash, idleConnection, trimmedWaiting, overtakenConsumer, loweredSegments, tinyOffsetSegments,
		earlyDeletion, workOnFullDisk, jobWithoutRoom, compactedQueue, movedReplicaGone, remoteMetadataAway,
		lostStillStored, forgottenProducer, datedByWrongClock, otherLeader, leftToRetention, starvedStop, borrowedRoom,
		outrunRemoval, staleCommitLog, trimEndsInGap,
	} {
		names = append(names, string(e))
	}
	for _, s := range symptoms() {
		names = append(names, string(s.excuse()))
	}
	for kind := range problemCauses() {
		names = append(names, string(excuseOfProblem(kind)))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// excuses returns applies. It logs the first use of an excuse, so call it only where the check would otherwise fail.
func (j *journal) excuses(e excuse, applies bool) bool {
	if !applies {
		return false
	}
	if _, wasUsed := j.excused.LoadOrStore(e, true); !wasUsed {
		fmt.Fprintln(j, campaign.ExcuseMark+string(e))
	}
	return true
}
