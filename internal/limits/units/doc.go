// Package units converts settings that people write with a unit, such as retention.ms=7d, to the plain numbers that
// Kafka takes. Commands and forms convert before they send, so stored settings remain valid for Apache Kafka.
package units
