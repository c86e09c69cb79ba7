// Package liveness notices within milliseconds that another broker was killed, and within about a second that it has
// stopped responding. ZooKeeper needs a whole session timeout for both.
//
// A Monitor keeps a connection to the inter-broker listener of each registered broker and sends ApiVersions as a
// heartbeat, which Apache Kafka answers too and which needs neither a disk nor ZooKeeper. Its verdict is only a
// suspicion: a broker may be cut off from this one and serve others. Safety must rest on epochs, never on a State.
//
// The response also carries what the broker reports of its disks; see package diskwatch and [Monitor.Storage].
// And it says which brokers that one cannot reach, so that a cut in one direction is seen from both sides; see [Reach].
//
// Some heartbeats are padded, so a broker whose large packets are lost is Silent.
//
// A broker that keeps pausing is remembered; see [Monitor.Pausing].
//
// On a secured listener, the heartbeats follow a handshake and a login. A broker that refuses those is running, and is
// not suspected: one wrong password must not move every leader. But one whose certificate has expired is Silent, if
// most brokers have a valid one.
//
// Silence is counted in ticks that the monitor has seen itself, not read from a clock. A monitor whose own process was
// paused or starved therefore does not blame the others for the time that it has missed. If most brokers fall silent
// together, the first waits up to half a timeout, so that all are reported together.
//
// Monitor.mu orders changes of state and guards the subscribers. It is a leaf, and State does not take it.
// standstill.mu is a leaf too.
//
// Goroutines, which Stop ends:
//   - one that follows the list of brokers and counts the ticks
//   - one for each watched broker, which owns the connection
//   - one for each attempt to connect
package liveness
