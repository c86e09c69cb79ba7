package web

import (
	"net/url"
	"slices"
	"strings"
)

// OnlyParams refuses a query with other parameters than those allowed. Every route of the API that changes something
// calls it, since ignoring ?dry_run would do what that is meant to prevent.
func (r *Request) OnlyParams(allowed ...string) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return BadRequest("cannot read the query: %.200v; percent-encode its values", err)
	}
	for name := range query {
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
