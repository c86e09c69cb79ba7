// Package compat is the proof of gregor from outside: real clients on real sockets against the real binary, kill -9
// under load, Apache Kafka's own tools on the files, hostile peers and bad disks. Nothing imports it, and it is a Go
// module of its own, so that the clients it uses never become dependencies of the broker. README.md says how to run it.
//
// The tests are in clients, ecosystem, faults, kafka and product. Package harness runs the binary, peer runs Apache
// Kafka, and jars and deps bring the Java, Python and C clients.
package compat
