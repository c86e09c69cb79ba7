package schemaclient

import (
	"context"
	"net/http"

	"github.com/twmb/franz-go/pkg/sr"
)

// OwnLevel returns "" for a subject that inherits its compatibility level. It also reports whether the subject has
// other settings of its own.
func (c Client) OwnLevel(ctx context.Context, subject string) (level string, hasOthers bool, err error) {
	const field = "compatibilityLevel"
	own, err := call[map[string]any](ctx, c, http.MethodGet, "/config/"+segment(subject), nil)
	level, _ = own[field].(string)
	delete(own, field)
	return level, len(own) > 0, unlessNoSettings(err)
}

// InheritedLevel returns the compatibility level of a subject without settings of its own.
func (c Client) InheritedLevel(ctx context.Context, subject string) (string, error) {
	path := "/config"
	if context, _ := splitContext(subject); context != "" {
		path += "/" + segment(context)
	}
	defaults, err := call[struct{ CompatibilityLevel string }](sr.WithParams(ctx, sr.DefaultToGlobal), c,
		http.MethodGet, path, nil)
	return defaults.CompatibilityLevel, err
}

// ResetSettings removes the compatibility level of a subject, and its other settings.
func (c Client) ResetSettings(ctx context.Context, subject string) error {
	_, err := call[any](ctx, c, http.MethodDelete, "/config/"+segment(subject), nil)
	if Forbidden(err) { // the settings are still there
		return err
	}
	return unlessNoSettings(err)
}

func unlessNoSettings(err error) error {
	if Missing(err) {
		return nil
	}
	return err
}
