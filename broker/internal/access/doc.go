// Package access serves the requests for SASL, ACLs, delegation tokens and SCRAM credentials. No listener
// authenticates, so the responses are those of Apache Kafka on a PLAINTEXT listener without an authorizer. SCRAM
// credentials are stored all the same, with the user's quotas and in Kafka's format.
//
// The package has no locks and no goroutines.
package access
