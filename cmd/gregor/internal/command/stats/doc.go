// Package stats implements "gregor cluster stats": totals, topics, offsets and live rates, all read through the Kafka
// protocol. It also has "gregor cluster clients", which asks a gregor for the busiest applications.
package stats
