// Package quotaapi serves DescribeClientQuotas and AlterClientQuotas, and gives the stored quotas to the quota.Manager
// that enforces them. Quotas are stored where Kafka has them in ZooKeeper.
//
// The package has no goroutines, and no locks but those of its configsync.Mirror.
package quotaapi
