// Package integration tests listeners, settings, quotas, logins, access control and relayed requests in running
// brokers. It has only tests. Several areas share it, because each such package links the whole broker.
package integration
