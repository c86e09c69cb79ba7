// Package tlssettings reads Kafka's ssl.* settings: the key store, the trust store, and the allowed versions and cipher
// suites. ClientOf and Lookup.Client make a client's configuration of them. A broker's listeners use the parts.
//
// A setting is either applied or refused with a *config.ValueError, which never contains a secret.
package tlssettings
