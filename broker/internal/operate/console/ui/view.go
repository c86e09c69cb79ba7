package ui

import (
	"fmt"
	"maps"
	"net/url"
	"strings"

	"gregor/broker/internal/operate/inspect/brokerview"
)

// View is dot in every page's template: the Page and what is known of the request.
type View struct {
	Page
	User       string // empty without login
	ReadOnly   bool   // the console refuses changes, so pages leave their forms out
	Restricted bool   // see web.Request
	Message    string // what the form before this page did

	path      string
	query     url.Values
	bootstrap func() (brokerview.Bootstrap, error)
}

// Param returns a parameter of the page's URL.
func (v View) Param(name string) string { return v.query.Get(name) }

// Params returns those of the named parameters that are set, for the "keep" component to carry through a form.
func (v View) Params(names ...string) url.Values {
	set := url.Values{}
	for _, name := range names {
		if value := v.Param(name); value != "" {
			set.Set(name, value)
		}
	}
	return set
}

// With returns the page's URL with parameters replaced, given as pairs of name and value. An empty value removes the
// parameter. The position in a list, "after", is kept only if it is given.
func (v View) With(pairs ...any) string {
	query := v.without("after")
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1])
		if query.Del(name); value != "" {
			query.Set(name, value)
		}
	}
	if len(query) == 0 {
		return v.path
	}
	return v.path + "?" + query.Encode()
}

func (v View) without(names ...string) url.Values {
	query := url.Values{}
	maps.Copy(query, v.query)
	for _, name := range names {
		query.Del(name)
	}
	return query
}

// Column is the argument of the "column" component: a table heading that sorts.
type Column struct {
	Label, URL string
	Order      string // the value of aria-sort; empty unless the list is sorted by this column
	Class      string
}

// Column returns a heading that sorts by key, ascending first. Classes, such as "wide", are added to the cell.
func (v View) Column(label, key string, classes ...string) Column {
	return v.column(label, key, key, classes)
}

// NumberColumn returns a right-aligned heading that sorts by key, descending first.
func (v View) NumberColumn(label, key string, classes ...string) Column {
	return v.column(label, key, "-"+key, append(classes, "num"))
}

func (v View) column(label, key, next string, classes []string) Column {
	column := Column{Label: label, Class: strings.Join(classes, " ")}
	switch v.Param("sort") {
	case key:
		column.Order, next = "ascending", "-"+key
	case "-" + key:
		column.Order, next = "descending", key
	}
	column.URL = v.With("sort", next)
	return column
}

// Search is the argument of the "search" component.
type Search struct {
	Label, Value string
	Kept         url.Values // the other parameters, which a search leaves as they are
}

// Search returns a search box for the parameter "q".
func (v View) Search(label string) Search {
	return Search{Label: label, Value: v.Param("q"), Kept: v.without("q", "after")}
}

// Pager is the argument of the "pager" component.
type Pager struct {
	Shown, Total int
	First, Next  string // URLs, empty where there is no such page
}

// List is one page of a list, which continues at the cursor next.
type List interface {
	Extent() (shown, total int, next string)
}

// Pager returns the footer of a list.
func (v View) Pager(list List) Pager {
	shown, total, next := list.Extent()
	pager := Pager{Shown: shown, Total: total}
	if v.Param("after") != "" {
		pager.First = v.With()
	}
	if next != "" {
		pager.Next = v.With("after", next)
	}
	return pager
}
