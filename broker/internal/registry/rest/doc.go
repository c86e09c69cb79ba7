// Package rest answers the routes of Confluent's REST API from the leader's state, and checks the caller's rights.
// docs/reference/registry-api.md lists the routes.
//
// Requests arrive as a method, a path and a body, from the HTTP listener or from a Kafka connection. Rights are checked
// before anything is looked up, so an error does not tell whether a hidden subject exists.
//
// The package has no locks or goroutines.
package rest
