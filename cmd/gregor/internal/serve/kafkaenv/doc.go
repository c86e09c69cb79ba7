// Package kafkaenv lets gregor run in the environment of an apache/kafka, Confluent or Bitnami container. Package
// config maps variables to keys; this package adds the defaults that those images derive from them.
package kafkaenv
