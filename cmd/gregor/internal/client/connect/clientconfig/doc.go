// Package clientconfig reads the connection settings from the client.properties of Kafka's Java tools: the bootstrap
// servers, TLS and SASL. It also takes librdkafka's names for these settings, writes such files for profiles and for new
// users, and packs a connection for the brokers of a mirror.
//
// A security setting is applied or refused, unless it asks for no protection. Other settings, such as those of
// producers and consumers, are skipped. Errors name the file, the line and the key, and never contain a secret.
package clientconfig
