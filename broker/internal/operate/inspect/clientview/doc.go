// Package clientview lists the open connections of all brokers, for users with DESCRIBE on the cluster.
//
// Each broker filters, sorts and pages its own connections, so that only one page of each travels. For the list
// of applications, each broker sends its sums, of which there are at most MaxApplications.
//
// The package has no locks and no goroutines of its own.
package clientview
