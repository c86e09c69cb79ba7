// Package kafkatest is a raw Kafka client for tests. It sends exactly the request and version that a test asks for,
// checks that the response parses completely, and has builders for common requests and record batches.
package kafkatest
