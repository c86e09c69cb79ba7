// Package security tests TLS, SASL and ACLs from outside: unchanged clients and Kafka's own tools against the real
// binary, with stores that keytool and openssl make during the test and a token server on loopback.
//
// GREGOR_COMPAT_LONG=1 adds more Java versions, and the tests that run an Apache Kafka broker. Those are not parallel,
// so that only one such broker runs at a time.
package security
