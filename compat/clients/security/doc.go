// Package security tests TLS, SASL and ACLs from outside: unchanged clients and Kafka's own tools against the real
// binary, with stores that keytool and openssl make during the test, and a token server and MIT's KDC on loopback.
//
// GREGOR_COMPAT_LONG=1 adds more Java versions, and the tests that run an Apache Kafka broker. Those are not parallel,
// so that only one such broker runs at a time.
//
// The tests cover right and wrong logins, expiring sessions, certificate names as Java prints them, starts that must be
// refused, renewal through a half-written pair, a tutorial's server.properties and JAAS file, two brokers from "gregor
// security init", and memory under 1,000 connections that never log in.
//
// Tokens and quotas are tested too. No secret appears in logs, configurations or metrics. The long tests add the same
// tutorial on Kafka 4.4.0, and a mixed cluster with Kafka 3.9.1 over SASL_SSL.
package security
