package simulation

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	quorum "gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/log"
)

// symptoms returns what each cause explains. A warning that is new to the simulation fails a seed. If the seed's faults
// do explain it, add the beginning of its message here.
func symptoms() (all []symptom) {
	kinds := func(causes cause, list string) {
		for kind := range strings.SplitSeq(list, ";") {
			all = append(all, symptom{causes: causes, kind: strings.TrimSpace(kind)})
		}
	}
	kinds(byDraw, ofTheDraw)
	kinds(byOutage, ofAnOutage)
	kinds(byCrash, ofACrash)
	kinds(byCrash|byFullDisk, `partitions are in no log directory; partitions without another replica are in no log`)
	kinds(byCrash|byLoss, `removing a segment from the log: records before it are missing; copy of a partition is set aside`)
	kinds(byStall, `broker N has a slow disk`)
	kinds(byDiskError|byFullDisk, ofFailedWrites)
	kinds(byDiskError, `log directory is offline; sync failed`)
	// A short write tears a snapshot, also in a clean stop. A failed read ends a rebuild that has removed the indexes.
	kinds(byCrash|byDiskError, `producer snapshot is not usable; rebuilding the indexes`)
	kinds(byFullDisk, ofAFullDisk)
	kinds(byPeerDamage, `a node with a new directory replaces the member`)
	kinds(byPeerDamage|byLoss, `replicas lack committed records; the leader lacks committed records`)
	kinds(byLink, `small packets pass between brokers`)
	kinds(byStore, ofTheStore)
	kinds(byStore|byLoss, `partitions take no requests until their records are read from the bucket`)
	kinds(byDNS, `DNS does not resolve the names of peers`)
	kinds(byClock, `clocks differ; segment has a timestamp in the future`)
	kinds(byLoss, ofALoss)

	failures := func(causes cause, errs ...error) {
		for _, err := range errs {
			all = append(all, symptom{causes: causes, failure: err})
		}
	}
	// A broker may print only the name of a code of Kafka.
	code := func(err *kerr.Error) error { return errors.New(err.Message) }
	failures(byOutage, context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ECONNREFUSED, protocol.ErrNoAnswer,
		code(kerr.NotLeaderForPartition), code(kerr.NotEnoughReplicas), rpc.ErrNotSent,
		quorum.ErrNoMajority, quorum.ErrNotTaken, quorum.ErrNotCommitted, state.ErrNoSession)
	failures(byCrash, syscall.ECONNRESET)
	failures(byDiskError, syscall.EIO)
	failures(byFullDisk, syscall.ENOSPC)
	failures(byDiskError|byFullDisk, log.ErrOffline, log.ErrOnlyInCommitLog, meta.ErrFailed)
	return all
}

// These are the beginnings of messages, separated by semicolons.
const (
	ofTheDraw = `dangerous setting; check this setting; listener without authentication; nobody can log in;
		records were deleted before a group had finished them;
		more groups had not finished the deleted records; a request may have dropped unfinished records;
		delayed records may go to other partitions`

	ofAnOutage = `broker does not respond to heartbeats; broker is down; broker responds, but cannot reach this one;
		cannot reach the broker; the metadata cannot be told of trims;
		broker did not answer; broker failed with partitions; broker refused a change; broker refuses what the controller;
		broker cannot do what the controller says; broker does not say where its logs end;
		broker N cannot store records; broker N keeps pausing; broker cannot use its replicas; connection ended;
		this broker is cut off; this broker closes the connections of clients; this broker's session has ended;
		this broker lacks CPU; the metadata session has ended; ending the session of a node; metadata cannot be changed;
		changes of ; cannot join the cluster yet; cannot change the voters; handing over the quorum's leadership; raft: ;
		cannot compare the logs with the metadata; the settings cannot be compared; holds of retention cannot be shared;
		the controller is replaced; another broker has heard of a later controller; control request is rejected;
		preferred election is not carried out; preferred election of a partition is not; reassignment of partitions is not;
		reassignment of a partition is not; partitions do not return to their preferred leaders; automatic moves are held up;
		controlled shutdown; leaders move although; the stop was not clean; partition cannot be moved on;
		follower is removed from the ISR; the ISR cannot be changed; in-sync replicas are not changed;
		the eligible leader replicas cannot be checked; cannot fetch from the leader; cannot replicate the partition;
		a replica cannot follow its leader; partition is offline; a broker is gone; replicas of a broker that is gone;
		no coordinator; state of a coordinator could not be loaded; partitions of a coordinator's topic cannot be counted;
		coordinator has too few in-sync replicas; a coordinator's partition cannot be pruned; group could not be stored;
		share coordinator is not available; share state could not be stored; state of a share group could not be changed;
		a share partition cannot be loaded; the state of a share partition cannot be stored; the locks of a share group;
		transaction could not be stored; transaction coordinator was not reached; transaction markers cannot be written;
		a broker gets no producer ids; no producer id could be given; delayed records cannot be delivered;
		dead letters cannot be written; the offsets of queues and of; the unread records of groups and queues cannot;
		the report of records deleted unread cannot; disks, groups and transactions cannot be checked;
		the offsets of groups do not expire; the state of deleted topics cannot be removed; deleted topics are;
		replicas of a deleted topic stay; copies of deleted topics that were set aside may; partitions of deleted topics;
		names of deleted topics stay taken; topics could not be made; the controller did not make a topic;
		internal topic has fewer replicas; internal topic waits for more brokers; internal topics of a streams group;
		replicas here that the controller does not know; clients cannot be told of a partition; configuration cannot be read;
		the controller has stored no backup; the backup may lack;
		the backup is set up, but the controller; segments cannot be copied to the store; segments cannot be deleted from;
		a copy that is listed as unfinished is complete; segments that were not listed are complete;
		tiered storage cannot work on partitions; tiered storage does not respond; the schema registry cannot;
		tiered storage and the backup wait for the metadata;
		the reports of lost records cannot be read; partitions take no requests until their logs have skipped;
		the quorum's log on this node is a copy; a part of the last backup is stored again`

	ofACrash = `cutting a torn tail; time index lacks the newest batches;
		rebuilding the transaction index; transaction index of a segment is not what the log says;
		leader epoch checkpoint is not; removing an index without its log file;
		a compressed, copied or renamed segment is ignored; the last records in the commit log do not continue the log;
		a key index is damaged or missing; keeping a segment that an interrupted compaction replaces;
		partition is in two log directories; copy of a partition is left; log is not as a clean stop leaves it;
		all segments lie below the log start; the producers' recent batches cannot be read`

	// A broker removes a manifest that it cannot write. Its next start then has no proof of the log starts.
	ofFailedWrites = `the manifest is not used; a log start that has no checksum; segments below a log start that has no;
		the checkpointed log start is above; no other replica has records to confirm the log start;
		log is offline after a storage failure; topic id cannot be`

	ofAFullDisk = `disk is full; almost no space left on the disk; half of the disk's reserve is used; the disk is above;
		a removed replica stays on this broker until it has room; remote segments are read through a small cache;
		replicas cannot be created; partition is not moved; partition could not be moved to another log directory`

	ofTheStore = `the remote store is unavailable; the remote store refuses this broker; waiting for the remote store;
		consumers of remote segments wait; objects in the remote store cannot be checked; copies cannot be found in the store;
		segments in the remote store cannot be read; a segment in the store is not listed; a remote segment cannot be read;
		old backups cannot be deleted; objects of the backup cannot be replaced; the repair of the backup has failed;
		a part of the backup cannot be read`

	ofALoss = `unclean leader election; a log skips offsets; truncating committed records; truncated committed records;
		removing the oldest copy of truncated records; cannot keep a copy of truncated records; part of a log is set aside;
		replica is set aside; log may be newer than the metadata; a transaction may have lost its marker;
		a share group will skip the next records; another replica has all the records that this one had; log lacks records;
		what is left of the missing records;
		partition has no leader: its only in-sync replica; the store has records that this log lost;
		logs end below their backup; records that no replica had are back from the bucket`
)
