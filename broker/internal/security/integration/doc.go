// Package integration tests logins and access control in running brokers. It has only tests.
package integration
