// Package api is what all request handlers share: the [Request] with its principal and authorization check, the
// [Router] that dispatches by API key, and throttling.
//
// A package that serves requests lists them as [Route] values. A handler runs on the connection's goroutine. One that
// has to wait for a sync or for records returns a wire.Pending instead of blocking.
//
// A handler calls [Request.Check] for each resource that a request names, before it looks the resource up, and puts
// the error where Kafka has it. It calls [Request.May] to leave out of a list what the sender may not see.
package api
