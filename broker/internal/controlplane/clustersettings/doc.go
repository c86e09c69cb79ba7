// Package clustersettings compares the settings that should be equal on all brokers, so that one wrong file deletes
// nothing. A [Comparer] reports the differences, and gives whatever deletes the longest retention of any broker.
//
// Each broker stores its static values in the metadata, so they also count while it is down. Apache Kafka is asked
// with DescribeConfigs, and its answers are stored for it. Every reader adds the dynamic settings itself, so a dynamic
// change also takes effect for a broker that is down.
//
// A static retention that goes missing keeps counting, also on a single broker, until its key is given again.
//
// Each comparison also tells package protection how the brokers are secured.
//
// The only lock is memory.mu, which is held over calls of the [Ledger]. The goroutines are those of one metatree.Queue,
// and one for each request in flight.
package clustersettings
