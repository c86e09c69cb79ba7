// Package testhook lets the tests of internal packages reach the parts of a running broker without widening the public
// API. The hook travels in the context of Broker.Start, as a trace does in net/http/httptrace. Only package brokertest
// installs one.
package testhook
