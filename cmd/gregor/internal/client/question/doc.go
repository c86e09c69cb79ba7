// Package question asks a gregor broker for what the Kafka protocol cannot tell. It uses a private request on the Kafka
// listener, so it needs no HTTP listener, and the user's TLS, SASL and ACLs apply. Any broker answers for the whole
// cluster.
package question
