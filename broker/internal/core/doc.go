// Package core is the lowest area of the broker: what request handlers share, and their access to other brokers and to
// the metadata tree. A package belongs here only if two other areas need it.
//
// Read these first, because every handler uses them:
//
//	api       a request with its sender and rights, and the router that finds its handler
//	kafkaerr  Kafka's error codes and messages for Go errors
//	cluster   the live brokers, and requests to them
//	peers     connections to other brokers, and the queues of the control requests
//	network   listening and dialing, with the last known addresses of other hosts
//	dialing   attempts to connect to other brokers, which outlive their callers
//	relay     requests and questions that run on any broker with the rights of one user
//
// These work with the metadata tree:
//
//	controller  reads and writes topics, configurations, registrations and the controller role
//	metatree    the tree that brokers share, with its session and its changes as a queue of events
//	configsync  keeps memory equal to the stored configuration
//	metanode    the stored form of known brokers, tombstones, groups' settings and schema ids
//	topiclock   orders the changes of each topic
//
// The rest are small, and independent of each other:
//
//	health    the problems that only a broker itself can see
//	jobs      the supervisor of background work
//	filewatch reloads secrets when their files change
//	diskwatch notices that a broker cannot store records
//	shortage  reports a lack of file descriptors or inodes
//	decision  what waits for a person, with its choices
//	stamp     a line of text with a checksum, as a witness for another file
//	loglimit  a limit on repeated log lines
//	refusal   the requests that were refused, with their reasons and fixes
//	activity  what each application has written and read, and which quotas have made it wait
//	prose     numbers and names in sentences and in shell commands
//	testhook  lets tests reach the parts of a running broker
//
// Package server/integration tests all of these in running brokers.
package core
