package recordweb

import (
	"encoding/hex"
	"maps"
	"net/url"
	"slices"
	"strings"

	"gregor/broker/internal/operate/console/web"
	"gregor/internal/protocol"
)

// errNoSearch refuses a parameter that only a search has.
func errNoSearch() error {
	return web.BadRequest("there is nothing to search for; enter a key, a text, a JSON field, a header or a time range")
}

// conditionsOf returns the parameters that make a request a search.
func conditionsOf(r *web.Request) url.Values {
	query := r.URL.Query()
	maps.DeleteFunc(query, func(name string, _ []string) bool {
		if name == "since" || name == "until" {
			return strings.TrimSpace(query.Get(name)) == ""
		}
		return !slices.Contains([]string{"key", "text", "field", "header"}, name)
	})
	return query
}

// filledIn leaves out the empty conditions, which a form sends for the fields that were left blank.
func filledIn(conditions url.Values) url.Values {
	filled := url.Values{}
	for name, values := range conditions {
		for _, value := range values {
			if value != "" {
				filled.Add(name, value)
			}
		}
	}
	return filled
}

// searchOf returns the search that the conditions and the other parameters describe.
func searchOf(r *web.Request, conditions url.Values, d defaults) (q protocol.SearchQuery, err error) {
	page, err := queryOf(r, d)
	if err != nil {
		return q, err
	}
	q = protocol.SearchQuery{Source: page.Source, Limit: page.Limit, After: r.Param("after"), FromOffset: page.Offset}
	if conditions.Has("key") {
		q.Key, err = decodeKey(r, conditions.Get("key"))
		q.KeyAsShown = d.keyAsShown && r.Param("key_encoding") == ""
	}
	if err == nil {
		q.Filter, err = filterOf(r, conditions)
	}
	if err == nil {
		q.Since, err = r.Time("since")
	}
	if err == nil && !page.Time.IsZero() {
		if !q.Since.IsZero() {
			return q, web.BadRequest("time and since both give the start of a search; leave one of them out")
		}
		q.Since = page.Time
	}
	if err == nil {
		q.Until, err = r.Time("until")
	}
	if err == nil {
		q.Latest, err = r.Bool("latest")
	}
	return q, err
}

// decodeKey returns the bytes of a key, which are never nil.
func decodeKey(r *web.Request, text string) ([]byte, error) {
	encoding, err := choice(r, "key_encoding", asText, hexFormat, asBase64)
	switch {
	case err != nil:
		return nil, err
	case encoding == asBase64:
		text = strings.ReplaceAll(text, " ", "+") // a plus that was not percent-encoded arrives as a space
	case encoding == hexFormat:
		key, err := hex.AppendDecode([]byte{}, []byte(strings.ReplaceAll(text, " ", ""))) // the page shows spaces
		if err != nil {
			return nil, web.BadRequest("the key %.100q must be pairs of hexadecimal digits, such as 00ff", text)
		}
		return key, nil
	}
	return decodeText("the key", text, encoding)
}

func filterOf(r *web.Request, conditions url.Values) (f protocol.Filter, err error) {
	all := func(name string) (values [][]byte) {
		for _, value := range conditions[name] {
			values = append(values, []byte(value))
		}
		return values
	}
	f.Texts, f.Fields, f.Headers = all("text"), all("field"), all("header")
	f.IgnoreCase, err = r.Bool("ignore_case")
	return f, err
}
