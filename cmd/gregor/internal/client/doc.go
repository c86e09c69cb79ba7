// Package client is what the commands use to talk to a cluster.
//
// Every command starts with these:
//
//	connect               the connection flags and profiles, and the reason why a connection failed
//	connect/clientconfig  the client.properties of Kafka's Java tools
//	admin                 timeouts, --dry-run, confirmation, and the flag for positions such as 10m
//
// These read from the cluster:
//
//	fetch      reads records without a consumer
//	inventory  lists topics
//	question   the private request for what only gregor can answer
//	registry   the connection to a schema registry
//	rejection  the reasons for which brokers reject records
//
// Replicas are moved by the plans of gregor/internal/protocol/placement, which the controller uses too:
//
//	topology  reads the cluster
//	reassign  carries a plan out
package client
