// Package controlplane is the area that decides which topics exist and which broker leads each partition. It sees only
// a metadata tree, so the same code runs on one broker, on the built-in quorum and on ZooKeeper. See
// docs/design/cluster.md.
//
// Read it in this order:
//
//	topics            decides on creating, growing, configuring and deleting topics
//	membership        registers the broker, renews its session, stands for election and does the controlled shutdown
//	activecontroller  elects leaders and tells the other brokers, while this broker is the controller
//	automove          replaces brokers that are gone and balances the cluster, through the active controller
//	controlapi        receives those decisions: LeaderAndIsr, StopReplica and UpdateMetadata
//	clusterwide       forwards requests to the controller, and waits until all brokers have applied a change
//	isolation         finds out that this broker, or the controller, is cut off from the others
//	clustersettings   compares the settings of all brokers, and finds the longest retention
//	clustertime       the time by which data is stamped and expires, from the clocks of all brokers
//	zookeeper         opens a session with ZooKeeper, with TLS and a login; zk is the tree in it
//
// Package core/controller stores what these decide.
//
// Package integration tests all of these in running brokers.
package controlplane
