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
// do explain it, add its error here, or else its kind.
func symptoms() (all []symptom) {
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
	failures(byStall, quorum.ErrLogHangs)
	failures(byCrash, syscall.ECONNRESET)
	failures(byDiskError, syscall.EIO)
	failures(byFullDisk, syscall.ENOSPC)
	failures(byDiskError|byFullDisk, log.ErrOffline, log.ErrOnlyInCommitLog, meta.ErrFailed)

	kinds := func(causes cause, list string) {
		for kind := range strings.SplitSeq(list, ";") {
			all = append(all, symptom{causes: causes, kind: strings.TrimSpace(kind)})
		}
	}
	kinds(byDraw, ofTheDraw)
	kinds(byOutage, ofAnOutage)
	kinds(byPeerOutage|byDNS, ofAPeer)
	kinds(byPeerOutage|byDamage, `broker cannot store records; broker cannot use its replicas of partitions`)
	kinds(byCrash, ofACrash)
	kinds(byCrash|byFullDisk, `partitions are in no log directory; partitions are in no log directory and begin empty;
		partitions without another replica are in no log directory`)
	kinds(byCrash|byLoss, `removing a segment from the log: records before it are missing;
		copy of a partition is set aside`)
	kinds(byStall, `broker N has a slow disk; this broker lacks CPU and slows its clients down`)
	kinds(byStall|byDiskError|byFullDisk, `broker N cannot store records;
		this broker's session has ended during a fault of its disk`)
	kinds(byDiskError|byFullDisk, ofFailedWrites)
	kinds(byCrash|byDiskError|byFullDisk, `topic id cannot be read`)
	kinds(byDiskError, `sync failed`)
	// A short write tears a snapshot, also in a clean stop. A failed read ends a rebuild that has removed the indexes.
	kinds(byCrash|byDiskError, `producer snapshot is not usable; rebuilding the indexes of a segment`)
	kinds(byFullDisk, ofAFullDisk)
	kinds(byPeerDamage, `a node with a new directory replaces the member that had its id`)
	kinds(byPeerDamage|byLoss, `replicas lack committed records; the leader lacks committed records`)
	kinds(byLink, `small packets pass between brokers N and N`)
	kinds(byStore, ofTheStore)
	kinds(byStore|byLoss, `partitions take no requests until their records are read from the bucket`)
	kinds(byDNS, `DNS does not resolve the names of peers`)
	kinds(byClock, `clocks differ; segment has a timestamp in the future`)
	kinds(byLoss, ofALoss)
	return all
}

// These are kinds of warning, separated by semicolons.
const (
	ofTheDraw = `dangerous setting; check this setting; listener without authentication;
		records were deleted before a group had finished them; more groups had not finished the deleted records;
		a request may have dropped unfinished records;
		delayed records may go to other partitions of the target than other records with their keys`

	// No third node has a part in these.
	ofAPeer = `broker does not respond to heartbeats; broker is down; broker responds, but cannot reach this one;
		cannot reach the broker; a broker is gone; ending the session of a node; cannot fetch from the leader`

	ofAnOutage = `broker did not answer; broker failed with partitions; broker refused a change;
		broker refuses what the controller says; broker cannot do what the controller says of a partition;
		broker does not say where its logs end; broker N keeps pausing; connection ended;
		this broker is cut off from its cluster; this broker closes the connections of clients;
		the metadata session has ended;
		metadata cannot be changed; changes of the cluster cannot be followed;
		changes of the metadata cannot be noted in the log directories; cannot join the cluster yet;
		handing over the quorum's leadership;
		handing over the quorum's leadership to a voter that has contact with more nodes;
		raft: failed to install snapshot; raft: failed to take snapshot; the controller is replaced;
		another broker has heard of a later controller; control request is rejected; controlled shutdown has failed;
		controlled shutdown continues; controlled shutdown of a broker is refused;
		leaders move although records that were acknowledged with acks=N may not be replicated yet;
		the stop was not clean; follower is removed from the ISR; the ISR cannot be changed;
		in-sync replicas are not changed; the eligible leader replicas cannot be checked;
		cannot replicate the partition; partition is offline;
		replicas of a broker that is gone cannot be rebuilt; no coordinator;
		state of a coordinator could not be loaded; a coordinator's partition cannot be pruned;
		group could not be stored; share coordinator is not available; share state could not be stored;
		a share partition cannot be loaded; the state of a share partition cannot be stored;
		the locks of a share group keep expiring; transaction coordinator was not reached;
		transaction markers cannot be written; no producer id could be given; delayed records cannot be delivered;
		the offsets of queues and of gregor.retention.groups cannot be read;
		dead letters cannot be written; the report of records deleted unread cannot be stored;
		deleted topics are in the metadata still;
		replicas of a deleted topic stay on a broker until it can delete them;
		names of deleted topics stay taken until a broker has deleted its replicas;
		the controller has stored no backup in the bucket; the backup may lack the newest changes;
		segments cannot be copied to the store; segments cannot be deleted from the store yet;
		a copy that is listed as unfinished is complete in the store;
		segments that were not listed are complete in the store; tiered storage cannot work on partitions;
		tiered storage does not respond; tiered storage and the backup wait for the metadata;
		partitions take no requests until their logs have skipped the offsets of lost records;
		the quorum's log on this node is a copy; mirror link needs attention; cannot copy a mirror partition;
		the mirror link other cannot read its source`

	ofACrash = `cutting a torn tail off the log; time index lacks the newest batches;
		rebuilding the transaction index of a segment;
		transaction index of a segment is not what the log says and is written anew;
		leader epoch checkpoint is not the one that was written; leader epoch checkpoint is not usable;
		removing an index without its log file; a compressed, copied or renamed segment is ignored;
		the last records in the commit log do not continue the log and are saved in a file;
		a key index is damaged or missing; keeping a segment that an interrupted compaction replaces;
		partition is in two log directories; partition is in two log directories with different records;
		copy of a partition is left alone; copy of a partition is left behind; log is not as a clean stop leaves it;
		all segments lie below the log start offset and are removed; the producers' recent batches cannot be read`

	// A broker removes a manifest that it cannot write. Its next start then has no proof of the log starts.
	ofFailedWrites = `the manifest is not used; a log start that has no checksum hides records;
		segments below a log start that has no checksum are renamed; log is offline after a storage failure`

	ofAFullDisk = `almost no space left on the disk; half of the disk's reserve is used;
		the disk is above gregor.disk.delete.percent; partition is not moved`

	ofTheStore = `the remote store is unavailable; waiting for the remote store; consumers of remote segments wait;
		objects in the remote store cannot be checked; copies cannot be found in the store;
		segments in the remote store cannot be read; a segment in the store is not listed;
		a remote segment cannot be read; old backups cannot be deleted from the bucket;
		objects of the backup cannot be replaced; a part of the backup cannot be read`

	ofALoss = `unclean leader election; unclean leader election may have been stored; a log skips offsets;
		truncating committed records that the leader lacks; truncated committed records that the leader does not have;
		cannot keep a copy of truncated records; part of a log is set aside; replica is set aside after a recovery;
		replica is set aside and copied from its leader again; log may be newer than the metadata and is set aside;
		a transaction may have lost its marker and its outcome is not known;
		a share group will skip the next records of a partition; another replica has all the records that this one had;
		partition has no leader: its only in-sync replica;
		the store has records that this log lost with its directory or in an unclean election;
		logs end below their backup; records that no replica had are back from the bucket`
)
