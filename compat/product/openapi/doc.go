// Package openapi calls every operation of the HTTP API of the real binary, and checks each request and response
// against the OpenAPI description that the binary serves. It fails if a field or a status is not described, and if a
// described status or object never occurs.
package openapi
