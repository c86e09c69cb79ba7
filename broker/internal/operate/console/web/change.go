package web

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
)

// Fingerprint identifies the state that a preview has shown. It travels to the user and back as the field "plan", so
// any broker can check it and none has to remember it. It grants nothing. The state must have no secrets.
func Fingerprint(state ...any) string {
	h := sha256.New()
	if err := json.NewEncoder(h).Encode(state); err != nil {
		panic(err) // the type cannot be encoded, whatever the request
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])
}

// CheckPlan refuses a change if the fingerprint of its preview is not the current one. A script that has asked for no
// preview sends none.
func CheckPlan(sent, current string) error {
	if sent != "" && sent != current {
		return Errorf(http.StatusConflict,
			"nothing was changed, because the preview is out of date; check a new preview and confirm that")
	}
	return nil
}

// Confirmed refuses a form unless word has been typed into its field "confirm".
func (r *Request) Confirmed(word string) error {
	if strings.TrimSpace(r.Param("confirm")) != word {
		return BadRequest("nothing was changed; type %s to confirm", word)
	}
	return nil
}

// DryRun reports whether the query asks for a dry run. Overlooking one would make the change, so an empty value
// counts too.
func (r *Request) DryRun() (bool, error) {
	dryRun, err := r.Bool("dry_run")
	return dryRun || r.URL.Query().Has("dry_run") && r.Param("dry_run") == "", err
}

// Audit writes an attempted change to the audit log, and returns its error. A failure is written too, because a change
// that timed out may have been made. Change is a constant text such as "remove user", and attrs are slog's pairs of
// keys and values, without secrets. An error that may quote a secret must be replaced first.
func (r *Request) Audit(change string, err error, attrs ...any) error {
	r.AuditLog.ConsoleChange(r.Caller.Request().Sender(), change, err, attrs...)
	return err
}
