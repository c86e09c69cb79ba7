// Package logfiles implements `gregor log dump` and `gregor log verify`, which read the segment files of gregor or
// Apache Kafka in any message format. They open files read-only and take no lock.
package logfiles
