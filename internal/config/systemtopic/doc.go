// Package systemtopic is the table of the topics in which brokers keep their own state, with the rules that protect it.
//
// A request that would lose state is refused by the Check methods. A topic can still be wrong: it may come from
// Apache Kafka or an older gregor, or inherit a broker default that has changed. Such a topic opens as usual.
// [Topic.Restrict] keeps its settings from deleting anything, and [Topic.Problems] reports them.
package systemtopic
