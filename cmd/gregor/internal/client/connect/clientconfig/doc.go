// Package clientconfig reads the connection settings from the client.properties of Kafka's Java tools: the bootstrap
// servers, TLS and SASL.
//
// A security setting is either applied or refused. Other settings, such as those of producers and consumers, are
// skipped. Errors name the file, the line and the key, and never contain a secret.
package clientconfig
