// Package isrchange stores the ISR changes that the leaders on this broker propose, as Kafka's AlterPartitionManager
// does. It also makes the leaders check their followers when time passes or a broker stops responding. An idle
// partition, whose followers have all its records, needs no such check until it changes.
//
// All waiting proposals go to the controller in one AlterPartition request, and are repeated until their outcome is
// known. A leader never waits for a control request that may not come: if the controller has another state, the
// Sender reads it from the metadata tree.
//
// The Sender writes a partition's state itself, by version and with a notification as Kafka did before 2.7:
//   - to remove a follower while the controller is unreachable, or one that has lost records and must not stay eligible
//   - for a topic without an id
//   - to invalidate a request that may still be on its way
//   - to take replicas out of the ELR before the leader commits records without them
//
// Sender.mu guards four sets of partitions. It is a leaf, taken under replica.Partition.mu.
//
// Goroutines, which Stop ends:
//   - one that checks followers
//   - one that sends proposals
//   - one that checks the stored ELR
package isrchange
