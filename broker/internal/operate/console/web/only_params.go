package web

import (
	"io"
	"net/url"
	"slices"
	"strings"
)

// OnlyParams refuses a query with other parameters than those allowed, or with one of them twice. Every route of the
// API that changes something calls it, since ignoring ?dry_run would do what that is meant to prevent.
func (r *Request) OnlyParams(allowed ...string) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return BadRequest("cannot read the query: %.200v; percent-encode its values", err)
	}
	for name, values := range query {
		if len(values) > 1 {
			return BadRequest("the parameter %.100q is given more than once; nothing was changed", name)
		}
		if slices.Contains(allowed, name) {
			continue
		}
		if len(allowed) == 0 {
			return BadRequest("this route has no parameter %.100q; nothing was changed", name)
		}
		return BadRequest("this route has no parameter %.100q, only %s; nothing was changed",
			name, strings.Join(allowed, ", "))
	}
	return nil
}

// NoBody is OnlyParams for a route that takes no body, and also refuses one.
func (r *Request) NoBody(params ...string) error {
	if n, _ := io.ReadFull(r.Body, make([]byte, 1)); n > 0 { // the length of a chunked body is not declared
		return BadRequest("this route takes no body; nothing was changed")
	}
	return r.OnlyParams(params...)
}
