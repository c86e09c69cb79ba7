package filefaults_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the list of files in the manual")

// files has each kind of file in a data directory, for the rules and for the manual. Numbers stand for any number.
var files = []struct {
	example string
	rule    rule
	content string
}{
	{"meta.properties", staysWhole, "cluster, broker and directory ids"},
	{"gregor-identity", staysWhole, "the same ids with a checksum, from which meta.properties is restored"},
	{".lock", staysWhole, "held while a broker runs"},
	{".kafka_cleanshutdown", staysWhole, "present after a clean stop"},
	{"recovery-point-offset-checkpoint", staysWhole, "how far each partition is known to be durable"},
	{"replication-offset-checkpoint", staysWhole, "high watermarks"},
	{"log-start-offset-checkpoint", staysWhole, "log start offsets"},
	{"cleaner-offset-checkpoint", staysWhole, "how far each partition is compacted"},
	{"gregor-manifest", staysWhole, "the checkpoints and each partition's segments, with checksums"},
	{".gregor-0.000-delete/42", staysWhole, "shows that the manifest is current; Kafka removes it"},
	{"gregor-commitlog", namesOffsets, "appends whose segments may not be synced; a clean stop removes it"},
	{"gregor-commitlog.stale", staysWhole, "a commit log that is never read again, but may have records"},
	{"gregor-commitlog.damaged", namesOffsets, "a damaged one, of which gregor repair has chosen to read the rest"},
	{"1798222583000-0.unreplayed", staysWhole, "records from the commit log whose partition was missing"},
	{"gregor-sync-points", staysWhole, "where the last sync of each log ended, and how far the commit log is"},
	{"gregor-meta.db", refusesStart, "the metadata tree of a single broker"},
	{"gregor-meta.location", staysWhole, "where that file is, if in another directory"},
	{"gregor-original", staysWhole, "beside that file: its own creation time, which tells the directory from a copy"},
	{"gregor-settings-lost.txt", keepsWarning, "a note that the metadata was lost and rebuilt"},
	{"gregor-partitions-lost.txt", keepsWarning, "a note with the partitions of a lost log directory"},
	{"gregor-quorum/identity.json", staysWhole, "the quorum and this member of it"},
	{"gregor-quorum/raft.db", staysWhole, "raft's log, term and vote, and the history of its leaders"},
	{"gregor-quorum/revision", staysWhole, "the last transaction of raft.db, which tells it from an older copy"},
	{"gregor-quorum/original", staysWhole, "when raft.db was created, which tells the directory from a copy"},
	{"gregor-quorum/frozen", refusesStart, "after an export to ZooKeeper: where the metadata went, which prevents a start"},
	{"gregor-quorum/snapshots/2-8-9/state.bin", staysWhole, "the newest snapshot of the metadata tree"},
	{"gregor-quorum/snapshots/2-8-9/meta.json", staysWhole, "its index, term and members"},
	{"gregor-quorum/snapshots/2-8-9/checksum", staysWhole, "a checksum of those members"},
	{"gregor-quorum.old1/raft.db", staysWhole, "an earlier quorum, set aside by a recovery or when the node joined again"},
	{"gregor-renaming/", temporary, "directories that overlayfs cannot rename, while their files move"},
	{"gregor-run.json", staysWhole, "marks a node of a cluster; the number of its last run, and whether that has ended"},
	{"gregor-unsynced.json", staysWhole, "the unsynced topics with the boot id, and the logs that may be short"},
	{"gregor-replicas.ledger", staysWhole, "in a cluster: the changes of replicas that the metadata must have"},
	{"gregor-retention.ledger", staysWhole, "the cleanup settings that the metadata must have"},
	{"gregor-revocations.json", staysWhole, "the revocation lists in effect, so that a start refuses older ones"},
	{"gregor-kerberos.replay", staysWhole, "the recent Kerberos logins, which must not be accepted again"},
	{"gregor-scrub.json", staysWhole, "how far scrubbing is, and the segments that are damaged"},
	{"gregor-handover.json", refusesStart, "the state at the last import or export"},
	{"gregor-remote-store.json", staysWhole, "from an export until the next start: the claim to the remote store"},
	{"orders-0/", namesOffsets, "a partition"},
	{"orders-0/partition.metadata", staysWhole, "the topic id"},
	{"orders-0/00000000000000000000.log", namesOffsets, "a segment, named after its base offset"},
	{"orders-0/00000000000000000000.index", staysWhole, "offset to file position"},
	{"orders-0/00000000000000000000.timeindex", staysWhole, "timestamp to offset"},
	{"orders-0/00000000000000000000.txnindex", staysWhole, "aborted transactions"},
	{"orders-0/00000000000000000000.keyindex", staysWhole, "key to offsets, with gregor.key.index"},
	{"orders-0/00000000000000000042.snapshot", staysWhole, "the state of producers at that offset"},
	{"orders-0/00000000000000000042.batches", staysWhole, "each producer's last five batches and idle time"},
	{"orders-0/leader-epoch-checkpoint", staysWhole, "the first offset of each leader epoch"},
	{"orders-0/gregor-missing-offsets", namesOffsets, "the offsets that the log has lost, until they are back or given up"},
	{"orders-0/gregor-set-aside.txt", keepsWarning, "in a -stray directory: a note that it may be newer than the metadata"},
	{"orders-0/1798222583000-40.truncated", staysWhole, "committed records that a truncation removed"},
	{"orders-0/1798222583000-40.torn", staysWhole, "the torn tail that a recovery cut off"},
	{"orders-0/1798222583000-40.damaged", staysWhole, "damaged bytes that a recovery cut out"},
	{"orders-0/1798222583000-40.unreplayed", staysWhole, "records from the commit log that a recovery could not place"},
	{"orders-0/40.log.1798222583000.cut", staysWhole, "a whole segment that a recovery set aside"},
	{"orders-0/40-7.unconfirmed", staysWhole, "records above the high watermark that were truncated after a start"},
	{"orders-0/tiered-needs-newer-gregor.cleaned/start-and-epochs", staysWhole, "the log start, epochs and open transactions below the first segment"},
	{"orders-0/rebuild-needed", staysWhole, "an empty file: the replica must be copied again"},
	{"orders-0/rebuild/00000000000000000000.log", staysWhole, "that copy; rebuild-complete/ and rebuild-replacing/ during the swap"},
}

func TestPage(t *testing.T) {
	var list strings.Builder
	for _, f := range files {
		name := f.example
		if inPartition, found := strings.CutPrefix(name, "orders-0/"); found && inPartition != "" {
			name = "    " + inPartition
		}
		fmt.Fprintf(&list, "%-40s %s\n", name, f.content)
	}
	page := pagetest.Page{File: "../../../../docs/design/files.md", Package: "./broker/internal/testkit/filefaults"}
	page.Check(t, "\n```text\n"+list.String()+"```\n", *update)
}
