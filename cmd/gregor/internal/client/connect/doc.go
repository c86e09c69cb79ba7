// Package connect gives commands a client for any Kafka cluster. It owns the connection flags and their variables,
// explains why a connection failed, and completes the names of topics and groups.
package connect
