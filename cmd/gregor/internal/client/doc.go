// Package client is what the commands use to talk to a cluster.
//
// Every command starts with these:
//
//	connect               the connection flags, and the reason why a connection failed
//	connect/clientconfig  the client.properties of Kafka's Java tools
//	connect/profiles      such files under a name
//	admin                 timeouts, --dry-run and confirmation
//
// These read from the cluster:
//
//	fetch      reads records without a consumer
//	inventory  lists topics
//	position   the flag for positions such as 10m
//	question   the private request for what only gregor can answer
//	registry   the connection to a schema registry
//	rejection  the reasons for which brokers reject records
//
// Replicas are moved by the plans of gregor/internal/admin/placement, which the controller uses too:
//
//	topology  reads the cluster
//	reassign  carries a plan out
package client
