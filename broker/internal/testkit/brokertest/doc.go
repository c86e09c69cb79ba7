// Package brokertest runs a whole broker for the tests of its internal packages. It imports package broker, so those
// tests are external: package fetch_test, not package fetch.
package brokertest
