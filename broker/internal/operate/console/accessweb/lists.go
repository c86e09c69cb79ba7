package accessweb

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/config"
)

// tab is one of the lists. In lower case, it is also the path and the name of the template.
type tab string

const (
	usersTab   tab = "Users"
	aclsTab    tab = "ACLs"
	denialsTab tab = "Denials"
	quotasTab  tab = "Quotas"
)

func (t tab) path() string { return "/" + strings.ToLower(string(t)) }

// lister returns the page of a list that a request asks for.
type lister[L any] func(*web.Request) (L, error)

// paged returns the lister for a function of package accessview.
func paged[L any](list func(context.Context, relay.Caller, listing.Query) (L, error)) lister[L] {
	return func(r *web.Request) (page L, err error) {
		q, err := r.List()
		if err != nil {
			return page, err
		}
		return list(r.Context(), r.Caller, q)
	}
}

func listACLs(r *web.Request) (page listing.Page[accessview.StoredACL], err error) {
	q, err := r.List()
	if err != nil {
		return page, err
	}
	return accessview.ACLs(r.Context(), r.Caller, r.Param("principal"), q)
}

func listJSON[L any](list lister[L]) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		page, err := list(r)
		if err != nil {
			return err
		}
		return web.JSON(w, http.StatusOK, page)
	}
}

type listData struct {
	List      any
	MayChange bool
}

// listPage shows a list, with the links to its changes if the user has the given right on the cluster.
func listPage[L any](t *ui.Templates, current tab, toChange kmsg.ACLOperation, list lister[L]) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		page := ui.Page{Title: string(ui.Access), Section: ui.Access}
		for _, tab := range []tab{usersTab, aclsTab, denialsTab, quotasTab} {
			page.Tabs = append(page.Tabs, ui.Link{Text: string(tab), URL: tab.path(), Current: tab == current})
		}
		rows, err := list(r)
		if errors.Is(err, kerr.SecurityDisabled) {
			page.Data = config.StandardAuthorizer
			return t.Render(w, r, "unavailable.html", page)
		}
		if err != nil { // with the tabs, since another one may need another right
			return t.Render(w, r, "unavailable.html", page.Refused(err))
		}
		if denials, ok := any(rows).(accessview.DenialList); ok {
			page.Silent, page.Refresh = denials.Silent, true
		}
		page.Data = listData{rows, !r.ReadOnly && r.Caller.Request().May(toChange, api.Cluster())}
		return t.Render(w, r, current.path()[1:]+".html", page)
	}
}
