// Package broker runs a Kafka broker inside a Go program or test.
//
// Create one with [New], start it, and give [Broker.Addr] to any Kafka client:
//
//	b, err := broker.New(broker.Config{Settings: map[string]string{
//		"listeners": "PLAINTEXT://127.0.0.1:0", // any free port
//		"log.dirs":  dir,
//	}})
//	if err != nil {
//		return err
//	}
//	if err := b.Start(ctx); err != nil {
//		return err
//	}
//	defer b.Shutdown(context.Background())
//
//	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
//
// The package example goes on to produce and consume a record. Settings have the names and units of Kafka's
// server.properties, and [Broker.Reload] changes them at run time. A process may run any number of brokers. Each runs
// once: to restart, call New again with the same directory.
//
// # Clusters
//
// Brokers with the same gregor.cluster form a cluster. The example of [Config] starts three on free ports.
//
// # Stopped brokers
//
// [ImportKafka] takes over the data directories of Apache Kafka, and [ExportKRaft] and [ExportZooKeeper] hand them
// back. [MetadataTools] moves metadata between the data directory and ZooKeeper.
//
// # Start and shutdown
//
// Start locks the directories, opens the metadata, recovers the logs, starts the coordinators and then listens, so a
// client never reaches a broker that knows only some of its topics. With ZooKeeper, the metadata is opened first,
// because it says which cluster the directories must belong to. The broker then registers once it listens, and leads
// no partition until a controller tells it to. A node of the built-in quorum does the same, but its inter-broker
// listener serves the other nodes from before the metadata is opened until it has left the quorum.
//
// Shutdown stops retention and compaction, completes waiting requests, closes the connections, leaves the cluster and
// stops the coordinators. It then syncs the logs, writes the checkpoints and the clean shutdown marker, and closes the
// metadata. No goroutine of the broker outlives it.
//
// # What is promised
//
// The Go API of gregor is this package with the types that its signatures need, and these three:
//
//   - [gregor/broker/config] reads server.properties, and has the layers that [Config] and [Broker.Reload] take.
//   - [gregor/log/vfs] is the file system of the logs.
//   - [gregor/log/vfs/faultfs] is one that fails on demand.
//
// A program that uses only these keeps working from release to release. If a name has to go, CHANGELOG.md says what
// takes its place. Other packages that can be imported, such as gregor/wire and gregor/log, may change at any time.
//
// # Reading the source
//
// This package only connects the parts, which are in the areas below internal. The file start.go lists the steps of
// the start, wiring_AREA.go builds the parts of one area, and stop.go closes them. Each area's package comment says in
// which order to read it, and docs/design has the map.
package broker

//go:generate go test -vet=off -run ^TestTableOfAPIs$ -update .
