// Package deps installs the clients that are not Go or Java: kcat and Burrow from the system's packages, kafka-python
// and confluent-kafka into virtual environments and kafkajs into a folder in the cache. Each function does nothing when
// its client is there, and may be called from several test processes at the same time.
package deps
