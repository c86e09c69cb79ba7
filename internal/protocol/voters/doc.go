// Package voters reads the settings of a KRaft node whose cluster the built-in quorum can replace.
//
// With --kafka-env, gregor.cluster defaults to [Set.List]. Those are the addresses of the controller listeners, so a
// starting node that has this list first asks there for the addresses of the inter-broker listeners.
package voters
