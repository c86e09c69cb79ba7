package accessweb

import (
	"maps"
	"net/http"
	"net/url"
	"slices"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
)

// aclFields returns the fields of an ACL by the names of their parameters.
func aclFields(a *accessview.ACL) map[string]*string {
	return map[string]*string{
		"permission": &a.Permission, "principal": &a.Principal, "operation": &a.Operation, "host": &a.Host,
		"resource_type": &a.ResourceType, "resource_name": &a.ResourceName, "pattern_type": &a.PatternType,
	}
}

// aclURL returns the address of the preview for the verb "add" or "remove".
func aclURL(verb string, a accessview.ACL) string {
	query := url.Values{"preview": {"1"}}
	for name, value := range aclFields(&a) {
		query.Set(name, *value)
	}
	return "/acls/" + verb + "?" + query.Encode()
}

func aclOf(r *web.Request) (a accessview.ACL) {
	for name, value := range aclFields(&a) {
		*value = r.Param(name)
	}
	return a
}

func prepareACLRemoval(r *web.Request) (accessview.Change, error) {
	return accessview.RemoveACL(r.Context(), r.Caller, aclOf(r))
}

func addACLJSON(w http.ResponseWriter, r *web.Request) error {
	return addACL.serveJSON(w, r, func() (accessview.Change, error) {
		var body accessview.ACL
		if err := r.ReadJSON(&body, web.MaxBody); err != nil {
			return accessview.Change{}, err
		}
		return accessview.AddACL(r.Context(), r.Caller, body)
	})
}

func removeACLJSON(w http.ResponseWriter, r *web.Request) error {
	params := slices.Sorted(maps.Keys(aclFields(&accessview.ACL{})))
	return removeACL.serveJSON(w, r, func() (accessview.Change, error) {
		if err := r.NoBody(append(params, "dry_run", "plan", "force")...); err != nil {
			return accessview.Change{}, err
		}
		return prepareACLRemoval(r)
	}, params...)
}

func addACLForm() form {
	return form{
		action: addACL, path: "/acls/add", file: "acl.html", tab: aclsTab, ready: previewAsked,
		prepare: func(r *web.Request) (accessview.Change, error) {
			return accessview.AddACL(r.Context(), r.Caller, aclOf(r))
		},
	}
}

func removeACLForm() form {
	return form{action: removeACL, path: "/acls/remove", file: "preview.html", tab: aclsTab, prepare: prepareACLRemoval}
}
