// Package handover tells whether gregor or Apache Kafka last ran on a set of data directories, and so whose metadata
// is current. Neither broker updates the other's metadata, and outdated retention settings delete records.
//
// Kafka leaves two traces: every run appends to __cluster_metadata, and a clean shutdown writes its broker epoch
// where gregor writes 0. An import or export saves both in an optional file in each directory, for comparison.
// File times and paths are not used, so the directories can be copied.
package handover
