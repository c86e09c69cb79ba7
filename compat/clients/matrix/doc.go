// Package matrix proves that real clients from 0.8 to 4.4 understand each other through the broker. Every producer writes
// one deterministic set of records with every codec it has. Every consumer reads from every producer, and every codec in
// every stored format. Keys, values, order and offsets must be the same for all of them; timestamps and headers too,
// where producer, stored format and consumer have them.
//
// The clients are ten versions of Kafka's own, franz-go, and sarama, kcat and kafka-python at several protocol levels.
// They write small and large records, nulls and headers, also to topics with message.format.version 0.8.2, 0.9.0 and
// 0.10.0. The long tests run each pair with each codec.
package matrix
