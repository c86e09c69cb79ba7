package schemaclient

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/protocol/registryapi"
)

// MaxRequests is the number of requests that a caller should have in flight.
const MaxRequests = 8

// ErrNoRegistry is wrapped by a transport to a cluster that cannot have one.
var ErrNoRegistry = errors.New("no schema registry")

// Over returns a client of the registry that a transport reaches without a URL.
func Over(transport registryapi.Transport) Client {
	// These options cannot be refused.
	client, _ := sr.NewClient(sr.URLs("http://registry.invalid"), sr.HTTPClient(&http.Client{Transport: transport}))
	return Client{client}
}

// Refusal is an error response of a registry.
type Refusal struct {
	Status  int
	Code    int // the registry's error_code, or 0 if something else has responded
	Message string
}

func (r *Refusal) Error() string { return r.Message }

// Plain rewords an error of a client for users. A response becomes a [Refusal], and other errors lose the URL, which
// may be a made-up one.
func Plain(err error) error {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		r := &Refusal{Status: response.StatusCode, Code: response.ErrorCode}
		status := fmt.Sprintf("the response is %d %s", r.Status, http.StatusText(r.Status))
		if r.Message = cmp.Or(strings.TrimSuffix(response.Message, "."), status); r.Code == 0 {
			r.Message = status + "; check the registry's URL and the login"
		}
		return r
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return failure.Err
	}
	return err
}

// Code returns the registry's error_code in err, or 0.
func Code(err error) int {
	if r, ok := errors.AsType[*Refusal](Plain(err)); ok {
		return r.Code
	}
	return 0
}

// Forbidden reports whether the registry has said that the user may not see something.
func Forbidden(err error) bool {
	r, ok := errors.AsType[*Refusal](Plain(err))
	return ok && r.Status == http.StatusForbidden
}

// Missing reports whether the registry has said that something does not exist, or that the user may not see it.
func Missing(err error) bool {
	r, ok := errors.AsType[*Refusal](Plain(err))
	return ok && r.Code != 0 && (r.Status == http.StatusNotFound || r.Status == http.StatusForbidden)
}
