package accessweb

import (
	"embed"
	"html/template"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
)

//go:embed templates/*.html
var files embed.FS

// Routes returns the pages and the JSON routes.
func Routes() []web.Route {
	t := ui.NewTemplates(files, template.FuncMap{
		"userURL": userURL, "aclURL": aclURL, "quotaURL": quotaURL, "quota": accessview.FormatQuota,
		"operations": accessview.Operations, "resourceTypes": accessview.ResourceTypes, "words": words,
	})
	routes := []web.Route{
		web.Get(web.API+"/users", listJSON(paged(accessview.Users))),
		web.Post(web.API+"/users", addUserJSON),
		web.Delete(web.API+"/users/{user}", removeUserJSON),
		web.Post(web.API+"/users/{user}/password", changePasswordJSON),
		web.Get(web.API+"/acls", listJSON(listACLs)),
		web.Post(web.API+"/acls", addACLJSON),
		web.Delete(web.API+"/acls", removeACLJSON),
		web.Get(web.API+"/denials", listJSON(paged(accessview.Denials))),
		web.Get(web.API+"/quotas", listJSON(paged(accessview.Quotas))),
		web.Patch(web.API+"/quotas", changeQuotasJSON),

		web.Get(usersTab.path(), listPage(t, usersTab, api.Alter, paged(accessview.Users))),
		web.Get(aclsTab.path(), listPage(t, aclsTab, api.Alter, listACLs)),
		web.Get(denialsTab.path(), listPage(t, denialsTab, api.Alter, paged(accessview.Denials))),
		web.Get(quotasTab.path(), listPage(t, quotasTab, api.AlterConfigs, paged(accessview.Quotas))),
	}
	for _, f := range []form{addUserForm(), passwordForm(), removeUserForm(), addACLForm(), removeACLForm(), quotaForm()} {
		f.templates = t
		routes = append(routes, web.Get(f.path, f.show), web.Form(f.path, web.MaxBody, f.submit))
	}
	return routes
}

// words turns one of Kafka's names, such as DESCRIBE_CONFIGS, into words that a narrow column can wrap.
func words(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", " ")) }
