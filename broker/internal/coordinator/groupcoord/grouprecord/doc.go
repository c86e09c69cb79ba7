// Package grouprecord encodes and decodes the records that consumer groups (KIP-848), share groups (KIP-932) and
// streams groups (KIP-1071) keep in __consumer_offsets, in the formats of Kafka 4.4.
//
// A [Key] has the record's [Type], which decides the type of its value. Every value has an Encode method, and a Decode
// method that keeps nothing of its argument. Decode skips tagged fields that it does not know. Committed offsets and
// classic groups are in package group.
package grouprecord
