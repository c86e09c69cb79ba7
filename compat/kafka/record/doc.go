// Package record refreshes the responses of Apache Kafka that the tests in broker/internal/testkit/conformance
// compare with. `make record` runs it.
package record
