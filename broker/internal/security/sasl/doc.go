// Package sasl is the server side of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI. It knows no sockets
// and no Kafka requests: an [Exchange] takes the tokens of one login and returns the responses.
//
// A [Set] has a [Listener] for each listener that uses SASL. A Listener never changes; a change of settings replaces
// it, and logins that have begun end with the old one.
//
// The package has no locks and starts no goroutines.
package sasl
