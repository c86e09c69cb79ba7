// Package position parses a place in a topic, such as "start", "1200" or "10m", and finds its offset in each partition.
// It also resolves lists of partitions, such as "0-3,7".
package position
