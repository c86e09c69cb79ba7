// Package logfiles implements `gregor data log`. Its commands dump and verify read the segment files of gregor or
// Apache Kafka in any message format; they open files read-only and take no lock. Its command replay locks a data
// directory and moves the records of its commit log into the segments. Its command salvage takes the same lock, and
// lets the next start open a damaged partition.
package logfiles
