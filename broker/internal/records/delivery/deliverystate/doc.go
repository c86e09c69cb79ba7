// Package deliverystate stores the progress of delayed delivery: one small value for each partition that delivers.
//
// The values are in the only partition of the compacted topic __gregor_delivery, which is created on first use. A
// [Store] reaches that partition's leader, on this broker or another. Other brokers need CLUSTER_ACTION to ask.
//
// # Guarantees
//
//   - Load returns only what is committed, and Save returns when its value is.
//   - Each value has a version, and Save succeeds only with the next one. So of two brokers that both believe that
//     they lead a partition, only one can go on from any version.
//   - A Save with an unknown outcome may be repeated.
//   - A value does not expire. It is removed when its topic is deleted.
//
// Locks: Store.mu and shard.mu, which is held over appends. They are independent.
//
// Goroutines: those of the coordinator runtime, from the moment that the topic exists.
package deliverystate
