// Package conformance compares the responses of a whole broker with those of Apache Kafka. It has only tests.
//
// Each Test...AsKafka sends a script of requests and compares the responses with the recordings in testdata. The
// TestRecord... beside it sends the same script to Apache Kafka and writes the recording; `make record` runs these. The
// tests of access rights and the fuzz targets for all handlers are here because they use the scripts' requests.
package conformance
