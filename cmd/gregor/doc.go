// Command gregor runs the broker and is a command line for any Kafka cluster.
//
// This package turns flags, the environment and signals into calls of package broker, and assembles the tree of
// commands. The client commands are in the packages below internal.
package main

//go:generate go test -vet=off -run ^TestReference$ -update .
