package accessweb

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
	"gregor/internal/limits/units"
)

// quotaURL returns the address of an entity's form.
func quotaURL(e accessview.Entity) string {
	return "/quotas/change?" + url.Values{"user": {e.User}, "client_id": {e.Client}, "ip": {e.IP}}.Encode()
}

func entityOf(r *web.Request) accessview.Entity {
	return accessview.Entity{User: r.Param("user"), Client: r.Param("client_id"), IP: r.Param("ip")}
}

func changeQuotasJSON(w http.ResponseWriter, r *web.Request) error {
	return changeQuotas.serveJSON(w, r, func() (accessview.Change, error) {
		var body struct {
			accessview.Entity
			Values map[string]*float64 `json:"values"`
		}
		if err := r.ReadJSON(&body, web.MaxBody); err != nil {
			return accessview.Change{}, err
		}
		if len(body.Values) == 0 {
			return accessview.Change{}, web.BadRequest(`"values" is empty; give a number to set a quota, or null to remove it`)
		}
		return accessview.ChangeQuotas(r.Context(), r.Caller, body.Entity, body.Values)
	})
}

func quotaForm() form {
	return form{
		action: changeQuotas, path: "/quotas/change", file: "quota.html", tab: quotasTab,
		ready: previewAsked, fields: quotaFields, prepare: prepareQuotas,
	}
}

// quotaFields returns what the user has entered, or at first the quotas that are set.
func quotaFields(r *web.Request) (map[string]string, error) {
	fields := map[string]string{}
	if previewAsked(r) {
		for _, key := range accessview.QuotaKeys() {
			fields[key] = r.Param(key)
		}
		return fields, nil
	}
	current, err := accessview.QuotasOf(r.Context(), r.Caller, entityOf(r))
	for key, value := range current {
		fields[key] = strconv.FormatFloat(value, 'f', -1, 64)
	}
	return fields, err
}

// prepareQuotas removes the quotas whose fields are empty, except in the form for a new quota, which has not shown them.
func prepareQuotas(r *web.Request) (accessview.Change, error) {
	values := map[string]*float64{}
	for _, key := range accessview.QuotaKeys() {
		if r.Param("add") == "" {
			values[key] = nil
		}
		text, err := units.Convert(key, strings.TrimSpace(r.Param(key)))
		if err != nil {
			return accessview.Change{}, web.BadRequest("%.300v", err)
		}
		if text != "" {
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return accessview.Change{}, web.BadRequest("%s=%.40q: enter a number, or nothing for no quota", key, text)
			}
			values[key] = &value
		}
	}
	return accessview.ChangeQuotas(r.Context(), r.Caller, entityOf(r), values)
}
