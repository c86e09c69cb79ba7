// Package testkit is the area that supports tests. Only tests may import it.
//
// Read it in this order:
//
//	kafkatest    a raw client that sends any request at any version
//	brokertest   runs a whole broker, alone or as a cluster, on virtual or real time
//	webtest      runs a broker with its console, and is a client for it
//	conformance  compares the broker's responses with those recorded from Apache Kafka
//	tickettest   writes keytabs and makes Kerberos tickets without a KDC
//	memstore     is an object store in memory that fails, stalls and repeats
//	tieredtest   runs a broker with tiered storage, and fills its topics
//	filefaults   damages every kind of file in a data directory, and checks the records
//	virtualtime  lets the clock of testing/synctest advance while goroutines wait for a mutex
//	simnet       is a network with cuts and a name server in memory, for virtual time
//	simulation   runs a cluster through seeded faults on virtual time, and checks its records and availability
//
// Support for the tests of a single area stays there, as quorum/quorumtest does.
package testkit
