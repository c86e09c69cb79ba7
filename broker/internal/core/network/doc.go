// Package network is a broker's way to the network: its Kafka listeners, its connections to other brokers and to
// ZooKeeper, and the host names that these need.
//
// [Hosts] keeps the last known addresses of each name, so that a cluster works while DNS does not. A test replaces the
// [Network] below it through the context of Broker.Start.
//
// Hosts.mu is a leaf. Goroutines, which Hosts.Close waits for:
//   - one for each lookup in flight
//   - one that keeps the addresses of the peers current, after Hosts.Follow
//
// A dial has one more for each address that it tries, which ends with the dial. So does that of DialPersistently.
package network
