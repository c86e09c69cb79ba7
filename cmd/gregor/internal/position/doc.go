// Package position parses a place in a topic, such as "start", "1200" or "10m", and finds its offset in each partition.
package position
