// Package kafkaerr translates between Go errors and the error codes and messages of Kafka responses.
package kafkaerr
