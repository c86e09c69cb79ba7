// Package stats implements "gregor cluster stats": totals, topics, offsets and live rates, all read through the Kafka
// protocol.
package stats
