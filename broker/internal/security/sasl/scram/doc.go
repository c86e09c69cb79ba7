// Package scram has the credentials of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802): how they are derived, how Kafka
// stores them, a cache of those of all users, and their editing without a broker. Package sasl has the messages of a
// login.
//
// Users.mu guards the cache; no other lock is taken while it is held. The package starts no goroutines.
package scram
