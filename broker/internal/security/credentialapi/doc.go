// Package credentialapi serves the requests for SCRAM credentials and delegation tokens. Credentials are stored in Kafka's
// format, in the same node as the user's quotas.
//
// The package has no locks and no goroutines.
package credentialapi
