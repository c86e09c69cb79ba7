// Package scramsalt makes the salts of SCRAM credentials. They are text, as those of Kafka's tools are, because some
// clients decode a salt as UTF-8 and cannot log in with arbitrary bytes.
package scramsalt
