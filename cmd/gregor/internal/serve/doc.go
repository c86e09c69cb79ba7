// Package serve is what gregor serve needs around the broker. Its packages are independent of each other:
//
//	durability    recognizes file systems that can lose synced data
//	gcpace        makes garbage collections rarer while a small heap is busy
//	kafkaenv      the defaults that Kafka's container images derive from their environment
//	logwriter     keeps an output that hangs from stopping the broker
//	reloadsocket  carries gregor config reload to the running broker
//	sysmon        saves the CPU that the monitor of Go's runtime takes under a light load
package serve
