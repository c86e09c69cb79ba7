package registryapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// Question is the name of the question that takes a [Request] and returns a [Response].
const Question = "registry.request"

// ContentType is the type of every response.
const ContentType = "application/vnd.schemaregistry.v1+json"

// CodeOff is the error_code of a broker whose registry is switched off. Its status is 501.
const CodeOff = 50101

// CodeTooLarge is the error_code for a request or a response that exceeds a limit.
const CodeTooLarge = 42209

const (
	// MaxBody has room for the largest schema with its quotes and line ends escaped.
	MaxBody = 3 << 20
	// MaxList is the size of the longest list in a response.
	MaxList = 16 << 20
)

// Request is a REST request.
type Request struct {
	Method string `json:"method"`
	// Path is percent-encoded, and includes the query.
	Path string `json:"path"`
	Body []byte `json:"body,omitempty"`
	// Agent names the software of a client of the registry's listener. It is empty for gregor's commands and pages,
	// whose users see each error themselves.
	Agent string `json:"agent,omitempty"`
}

// CommandAgent is the User-Agent of gregor's commands.
const CommandAgent = "gregor"

// FromJavaScript is a parameter that the listener adds to the requests of Confluent's JavaScript client, which numbers
// Protobuf messages in its own way. As part of the path, it reaches the leader and keeps cached responses apart.
const FromJavaScript = "fromJavaScript"

// These do the same for Confluent's Go and .NET clients, when they send a schema or ask for the latest version.
const (
	FromGo     = "fromGo"
	FromDotNet = "fromDotNet"
)

// Response is a REST response. Unless the status is 200, the body is {"error_code":N,"message":"..."}.
type Response struct {
	Status int    `json:"status"`
	Body   []byte `json:"body,omitempty"`
}

// Failure returns the response with an error_code, whose first three digits are the status.
func Failure(code int, message string) Response {
	body, _ := json.Marshal(map[string]any{"error_code": code, "message": message}) // cannot fail
	if code > 999 {
		code /= 100
	}
	return Response{code, body}
}

// Transport is an http.RoundTripper that calls a function. It ignores the scheme, the host and the headers.
type Transport func(context.Context, Request) (Response, error)

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	in := Request{Method: r.Method, Path: r.URL.RequestURI()}
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err = errors.Join(err, r.Body.Close()); err != nil {
			return nil, err
		}
		in.Body = body
	}
	out, err := t(r.Context(), in)
	if err != nil {
		return nil, err
	}
	return &http.Response{
		Status:        fmt.Sprintf("%d %s", out.Status, http.StatusText(out.Status)),
		StatusCode:    out.Status,
		Header:        http.Header{"Content-Type": {ContentType}},
		Body:          io.NopCloser(bytes.NewReader(out.Body)),
		ContentLength: int64(len(out.Body)),
		Request:       r,
	}, nil
}
