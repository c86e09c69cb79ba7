// Package jaas reads Java's login configuration: the value of sasl.jaas.config, and files with sections such as
// KafkaServer.
//
// It reads whatever Kafka reads in the same way, and also takes values without quotes that Kafka rejects, such as
// numbers. An error names the place and the fix. It never repeats a value, nor a word that could be part of one.
//
// In a file, ${name} stands for a -D option of the process's KAFKA_OPTS. A value that cannot be used affects only its
// user or its module; see [Module].
//
// The package has no locks and no goroutines.
package jaas
