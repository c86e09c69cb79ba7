// Package tokens keeps delegation tokens (KIP-48) in the metadata tree, in the form that Kafka uses on ZooKeeper.
package tokens
