package settingsweb

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"gregor/broker/internal/operate/console/web"
)

// with finds the subject for a handler.
func with(handle func(http.ResponseWriter, *web.Request, subject) error) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		s, err := subjectOf(r)
		if err != nil {
			return err
		}
		return handle(w, r, s)
	}
}

// Values are the settings in a body. A value may be a string, a number, a boolean, or null to reset it.
type Values map[string]json.RawMessage

// Parse returns the values as text, with nil for null.
func (v Values) Parse() (map[string]*string, error) {
	values := make(map[string]*string, len(v))
	for name, raw := range v {
		text := new(string(raw))
		switch raw[0] {
		case '{', '[':
			return nil, web.BadRequest("setting %.100q must be a string, with commas between the items of a list", name)
		case '"', 'n':
			if err := json.Unmarshal(raw, &text); err != nil {
				return nil, err
			}
		}
		values[name] = text
	}
	return values, nil
}

func getSettings(w http.ResponseWriter, r *web.Request, s subject) error {
	settings, err := s.settings(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, settings.Filter(r.Param("q")))
}

func changeSettings(w http.ResponseWriter, r *web.Request, s subject) error {
	var body struct {
		Settings Values `json:"settings"`
		DryRun   bool   `json:"dry_run"`
	}
	dryRun, err := r.ReadChange(&body, "dry_run")
	if err != nil {
		return err
	}
	changes, err := body.Settings.Parse()
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return web.BadRequest(`the body names no setting; send, for example, {"settings": {"retention.ms": "60000"}}`)
	}
	if err := convertUnits(changes); err != nil {
		return err
	}
	before, _ := s.settings(r) // the change fails for the same reasons, and is audited
	warnings, _ := s.Consequences(r.Context(), r.Caller, before, changes)
	if err := s.change(r, changes, dryRun || body.DryRun); err != nil {
		return err
	}
	settings, err := s.settings(r)
	if err != nil {
		return err
	}
	settings.Warnings = warnings
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if warning := s.Warning(key); warning != "" && changes[key] != nil {
			settings.Warnings = append(settings.Warnings, warning)
		}
	}
	return web.JSON(w, http.StatusOK, settings)
}
