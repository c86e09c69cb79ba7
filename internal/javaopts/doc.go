// Package javaopts reads the system properties that Kafka's scripts pass to Java in KAFKA_OPTS.
package javaopts
