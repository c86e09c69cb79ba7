// Package clientauth builds the SASL login of a Kafka client: for the commands, for mirror links, and for a broker that
// connects to another.
//
// Each of them finds its settings and decides which files it may open. It then fills in a Login, usually from the
// options of a JAAS login module, and calls Login.SASL. Errors never contain a secret.
//
// Package tlssettings does the same for TLS, and package kerberos/initiator for GSSAPI.
package clientauth
