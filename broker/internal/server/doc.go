// Package server is the area that presents one broker to its clients: where it listens, what it says about itself and
// how it is configured. See docs/design/requests.md.
//
// Start with what a client meets first:
//
//	listeners  binds the listeners, and chooses the addresses to advertise
//	discovery  ApiVersions, Metadata and the other requests by which clients find their way
//	turnaway   sends clients to other brokers while this one cannot serve them
//	admission  slows clients down while the broker lacks CPU
//	twophase   the versions of InitProducerId for two-phase commit, which kmsg lacks
//
// Then read what can change while the broker runs:
//
//	dynconfig      the broker's static and dynamic settings in effect
//	configapi      the requests that describe and alter configurations
//	quotaapi       the requests that describe and alter client quotas
//	features       finalized feature levels
//	clientmetrics  subscriptions, and the metrics that clients push; telemetry has their rules, without I/O
//	loglevel       the levels of the loggers
//
// Package integration tests all of these in running brokers.
package server
