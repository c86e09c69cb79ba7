// Package api is what all request handlers share: the [Request] with its principal and authorization check, the
// [Router] that dispatches by API key, and throttling.
//
// A package that serves requests lists them as [Route] values. A handler runs on the connection's goroutine. One that
// has to wait for a sync or for records returns a wire.Pending instead of blocking.
package api
