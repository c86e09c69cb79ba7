// Package configapi serves DescribeConfigs, AlterConfigs, IncrementalAlterConfigs and ListConfigResources for topics,
// brokers, loggers, groups and client metrics subscriptions. Its [ChangeListener] applies the changes that other
// brokers and tools announce in ZooKeeper.
//
// The package has no locks and no goroutines. The owner of each kind of resource stores and applies a change under its
// own lock.
package configapi
