// Package clientview shows the clients of all brokers: their open connections, and what they have written and read.
//
// Connections need DESCRIBE on the cluster. Each broker filters, sorts and pages its own, so that only one page of each
// travels. For the list of applications, each broker sends its sums, of which there are at most MaxApplications.
//
// Traffic comes from package activity. An application is shown to its own user, and to those who may describe the
// cluster. A topic needs DESCRIBE, and another user's quota DESCRIBE_CONFIGS on the cluster.
//
// The package has no locks and no goroutines of its own.
package clientview
