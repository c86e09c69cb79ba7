// Package kafkatools answers to the names of Kafka's command line tools, so that health checks and setup scripts work
// in gregor's image. [Name] recognizes such a name, and [Run] runs the tool.
//
// A tool takes its everyday flags, in the spellings of all versions of Kafka, and prints its results as Kafka 4.4 does.
// Most errors have gregor's wording. Any other tool or flag fails, and names the command of gregor to use instead.
//
// What a tool accepts does what it does in Kafka, or cannot change the result. A few things that Kafka refuses are
// accepted because the tool does all that they ask, such as a second --topic for the consumer. Client settings are
// classified in settings.go, and one that is in no class gets a warning.
//
// The tools call gregor's own commands where those check or warn, and ask the broker directly for what they only print.
// compat/clients/tools compares them with Kafka's.
package kafkatools
