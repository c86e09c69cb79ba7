// Package offline reads, changes and moves the metadata of a stopped broker. It is the logic of gregor meta, of
// gregor user without a running broker, and of the commands that hand directories over to Apache Kafka.
//
// Every call locks the data directories while it uses them, so it fails while a broker runs there. No goroutine
// outlives a call.
package offline
