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
//	             simulation/campaign runs its seeds on all cores, each in a process of its own
//
// Support for the tests of a single area stays there, as quorum/quorumtest does.
//
// # Models and comparisons
//
// These tests, here and beside the code that they test, compare gregor with a model or with recorded results:
//
//   - Kafka's responses: Valid and invalid requests to every admin API, at every version, get the fields recorded from
//     Kafka 2.8.2, 3.9.1 and 4.4.0. On a node of three that is not the controller, they get those of three nodes of
//     4.4.0. An unused entry in the list of differences fails the test. Uncompressed responses to clients before 0.11
//     equal those of 3.9.1 byte for byte.
//   - Authorization: The script conformance/testdata/access/requests.txt sends every API at every version with no
//     right, with DESCRIBE and with the required right, and compares the responses with Kafka's, apart from their
//     messages. Every route must deny a user without rights, or be listed as open. ACL decisions and filters agree with
//     a plain list of rules.
//   - Key stores and logins: 400 arrangements of keys, certificates and attributes are trusted as in Java 17; go test
//     ./internal/login/keystore -record records its answers. security check, config check and a start give the same
//     errors. Mirrors log in to gregor, with Kerberos also to Kafka, and for IAM to a mock that checks the signature.
//   - Storage: The power is cut after every file system call of the commit log, a truncation and a compaction's swap,
//     and again during the replay and the swap's recovery. Retention deletes each segment of a random log in the
//     millisecond that was forecast.
//   - isr: Three to five replicas run with the controller's rules. Messages are delayed, reordered and lost. Brokers
//     stop, crash, are wrongly suspected, lose unsynced records or their disk, or return from an old copy. After each
//     step, every verified electable replica has all committed records on disk; at the end, all logs are equal.
//     Breaking any of fourteen rules must be noticed.
//   - follower: One of three brokers is away or restored while the others end transactions, compact and move their log
//     start. Each replica then gives a read_committed consumer the same last values.
//   - fetch: A broker that skips idle partitions gives the same responses and ISRs as one that reads them all.
//   - The controller: Calls to the metadata fail at any point, and the final state is the same. Between two reads, a
//     response is lost, a topic is created and deleted, or a broker is killed and returns.
//   - The quorum: Its state machine agrees with the embedded tree. Histories with kills, cuts, delays and lost messages
//     are linearizable, by porcupine. No history of crashes and wipes ends with two quorums, and no restore from an
//     earlier copy loses an acknowledged write.
//   - Groups: The record of rebalances matches the members before and after every event. A streams group keeps task
//     ownership and the right to commit correct, and settles evenly, through lost messages, slow revocations, crashes,
//     static restarts, changed topics and settings, and reloads. BenchmarkGroup measures 2,000 and 20,000 tasks.
//   - Delayed delivery (timetable): Two leaders with different clocks crash or outlive their replacement, while clocks
//     jump, the delay changes and records are deleted. Each round has exactly the earliest waiting records, and each
//     record arrives once and not early.
//   - Tiered storage (tiered/leader): Processes crash at any call, deposed leaders go on, writes arrive late, and the
//     store fails, stalls and repeats requests. The first two invariants of docs/design/tiered.md hold after each
//     event, and deleting the topic empties the store. Real brokers are killed at each object of a copy and a deletion.
//   - The mirror (rules): A seeded simulation breaks each rule in turn, and must notice that.
//   - The schema registry: Seeded changes leave the same state with and without compaction, and the loader is fuzzed.
//     Records of other registries are examples written from their formats. The Avro codec agrees with its library, and
//     compatible schemas read each other's data. Routes, rights, validation and a mirrored topic run on real brokers,
//     as do registrations while leaders are killed.
package testkit
