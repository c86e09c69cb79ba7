// Package units reads the sizes, durations and times that people write, for all commands, forms and files of declared
// state. So an input means the same everywhere.
//
// A setting with a unit, such as retention.ms=7d, becomes the plain number that Kafka takes. Commands and forms convert
// before they send, so stored settings remain valid for Apache Kafka.
package units
