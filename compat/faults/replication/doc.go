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
package replication
