// Package registryapi carries the schema registry's REST requests over a Kafka connection.
//
// Any broker answers [Question] with the rights of the user who asks. A [Transport] hides this from an HTTP client, so
// the same client works with gregor and with a registry that is reached by its URL.
package registryapi
