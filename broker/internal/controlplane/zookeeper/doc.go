// Package zookeeper opens the broker's session with ZooKeeper from its settings, including the TLS stores and the
// JAAS file. The client itself is package meta/zk. This package has no locks, and only Supervise starts a goroutine.
package zookeeper
