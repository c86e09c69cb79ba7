// Package replication tests clusters of real brokers under load: a seeded campaign of faults, planned leader
// moves, Kafka's reassignment tools, and the rolling migration from Apache Kafka and back. The campaign runs on the
// built-in quorum and on ZooKeeper, the migration on ZooKeeper, and the others on the quorum. In the campaign on the
// quorum, or the one that -tiered names, two topics are tiered to a folder.
//
// All tests share three parts. A cluster runs the brokers, each on a disk of its own and behind a proxy. A load runs
// clients and writes down what they were told, in a history. The checks then compare that history with what the brokers
// serve, and the files of the replicas with each other. During single faults, a watch also checks that every partition
// takes writes.
//
//	go test -v ./faults/replication -run TestCampaign -seed 7 -duration 10m -timeout 0
//	GREGOR_COMPAT_LONG=1 go test -v ./faults/replication -run TestCampaign -nodes 5 -duration 30m -timeout 0
//	go test -v ./faults/replication -run TestCampaign/quorum -faults 'power|wipe'
//
// The seed fixes the sequence of faults, their victims and their lengths, but not the timing of the processes. A
// fault that is aimed at the leader of the quorum hits whichever broker that is.
//
// # The campaign
//
// Three or five gregors with min.insync.replicas=2 serve idempotent, transactional and acks=1 producers, two groups,
// and readers of everything, one of which fetches from a follower. Reassignments, preferred elections, DeleteRecords
// and compaction go on most of the time, and so does the load of package readertest. One or two of these faults are in
// effect at once:
//
//   - Processes: SIGKILL, SIGTERM or SIGSTOP of one broker; a rolling restart; SIGKILL of all; SIGTERM of all in any
//     order, after which the last may stay away; an absence longer than retention and delete.retention.ms.
//   - Clocks: One broker runs eight days ahead or behind.
//   - The network: A broker is cut from one other, from all others, or from everything but its clients; all are cut
//     from each other; what a broker sends or what it receives is dropped; connections from it or to it are blocked; it
//     refuses connections, its responses are dropped, or it is 200 ms away. Long: the name server is silent, also while
//     the controller is killed.
//   - Disks: A power cut of all; a full disk; a disk on which every write and sync fails; a device that hangs; a frozen
//     file system.
//   - Data: A directory is wiped; a segment is corrupted or shortened; a bit flips under a running broker; a directory
//     is set back to a copy of the stopped or running broker, while the others run, are killed or are stopped.
//   - Metadata: A majority of the quorum is killed; ZooKeeper is killed, paused, or cut from one broker; a topic is
//     deleted and created again.
//   - Machines: Long: a node is added and another drained; a machine is replaced by one with a new address and an empty
//     disk; a node is lost for good.
//
// The built-in quorum shares the brokers' disks and connections, so it suffers each of these faults too. In half of the
// rounds the first fault is aimed at its leader, and otherwise at any broker. A proxy in front of each inter-broker
// listener makes the cuts, and knows the sender by the process that owns the socket. It holds data back and delivers it
// when the cut ends. Unlike a real cut, it still accepts connections.
//
// The test fails unless all of this holds:
//
//   - Every record acknowledged with acks=all is at its offset, once and in order. Nothing that a consumer read has
//     changed.
//   - Every response keeps the rules of package responsetest. Only a broker that a fault separates from the others, or
//     that stalls, may lack the news of that time.
//   - Committed offsets never go back. A transaction is visible with all its records and its offset, or not at all.
//   - After a power cut, the acknowledged records are on at least two disks. No leader epoch has two leaders.
//   - During a single fault of one broker, acks=all gets through without an operator; only the long campaign checks
//     that for partial cuts. After the faults, all replicas are in sync again, and every node votes in the quorum and
//     has its whole log.
//   - A flipped bit is repaired, and the replicas of a lost node are rebuilt on the others, also without an operator.
//   - After a long absence, no replica serves a deleted key or an aborted record, or holds back a committed one.
//   - Replicas are equal byte for byte; those of compacted and internal topics, and the batch in which a trim ends,
//     record by record.
//   - No goroutines, sockets, deleted files or directories are left over.
//
// A failed run prints its seed, and where it kept its list of events and the brokers' logs and directories. Only the
// long campaign picks a new seed. -keep keeps the logs after a success too.
//
// Each broker has an ext4 of its own in a file. Its loop device lies on FUSE (cmd/cached-disk) and keeps writes in
// memory until a flush, like a disk's volatile cache. A power cut drops that cache and stops the file system. Without
// root or FUSE, the disk faults are left out. TestChecksFindUnsyncedRecords turns syncing off and requires that the
// checks report the loss.
//
// # Time without writes
//
// The short campaign prints times and asserts none. The long one (GREGOR_COMPAT_LONG=1) needs a quiet machine, because
// it fails if a partition with three replicas takes no writes for more than 10 seconds after a single fault. It
// measures each kind of fault once at the start and at random later, and ends with a table of the median and the
// longest outage of each.
//
//   - The administrator rests during a measurement, and each broker leads a partition and follows others. Transactions
//     and offset commits are not timed.
//   - The time counts from the start of the fault. If that stops or separates a majority, it counts from when all are
//     back.
//   - The "eager" producer has timeouts of a second, and so shows when the cluster takes writes. Where the victim can
//     still answer its clients, a producer with the defaults of franz-go must meet the limit too. It would wait 20
//     seconds for a silent broker.
//   - An outage above the limit does not end the run. It is marked TOO LONG, with its partition, its start, and what
//     each broker said about that partition after nine seconds.
//   - The brokers keep the default timeouts, except for a ZooKeeper session of 3 seconds. They scrub every 15 seconds,
//     and replace a node after 15 seconds.
//
// For the faults of DNS, each broker runs in a mount namespace whose /etc/resolv.conf names a server in the test. They
// are left out without root.
//
// # The other tests
//
// The migration replaces three brokers of Kafka 3.9.1 (long: and of 2.8.2) by gregors, one by one, and then by Kafka
// again. Producers, transactions and groups run all the time, and partitions are reassigned at each step. The test
// fails if a record is lost, or if a running broker lets a write, a transaction or an offset commit fail. A client may
// give up on a stopped coordinator and has to try again, as in any rolling restart.
//
// Planned leader moves must lose no acks=1 record, groups must survive their coordinators, and a file must survive
// stops, a restore and a power cut on XFS.
package replication
