// Package layout stores a segment as three objects: its batches, its indexes and a manifest. The names and formats
// follow Aiven's tiered storage plugin for Apache Kafka.
//
// Upload neither compresses nor encrypts, so a range of the log object is the same range of the segment. Segments that
// the plugin compressed can be read, and those that it encrypted cannot.
package layout
