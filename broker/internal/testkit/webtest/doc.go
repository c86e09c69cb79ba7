// Package webtest runs a broker with its console, and has a small HTTP client for it. Like package brokertest, it is
// for external tests: package topicweb_test, not package topicweb.
package webtest
