package securitycheck

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gregor/internal/problem/paste"
)

// Report is the result of a check. It holds no secret.
type Report struct {
	Listeners []Listener `json:"listeners"`
	// Authorizer is nil if the settings are invalid.
	Authorizer *Authorizer `json:"authorizer"`
	// Errors keep the broker from starting, or clients or other brokers from connecting.
	Errors   []string `json:"errors"`
	Warnings []string `json:"warnings"`
	Notes    []string `json:"notes"`
	// LacksProtection says that one of the errors is about secured data that these settings would open.
	LacksProtection bool `json:"-"`
}

// Listener describes a Kafka listener or the metrics listener.
type Listener struct {
	Address     string       `json:"address"`
	Protocol    string       `json:"protocol"`
	Protection  string       `json:"protection"`
	Certificate *Certificate `json:"certificate,omitempty"`
	Mechanisms  []Mechanism  `json:"mechanisms,omitempty"`
	Trials      []Trial      `json:"trials,omitempty"`
}

// Trial is the outcome of a connection to a copy of a listener.
type Trial struct {
	// With is TLS or a SASL mechanism.
	With string `json:"with"`
	// Result is "succeeded", "failed" or "not tried".
	Result string `json:"result"`
	Detail string `json:"detail,omitempty"`
}

const (
	succeeded = "succeeded"
	failed    = "failed"
	notTried  = "not tried"
)

func (t Trial) String() string {
	if t.Detail == "" {
		return t.With + " " + t.Result
	}
	return fmt.Sprintf("%s %s (%s)", t.With, t.Result, t.Detail)
}

// Certificate describes the certificate that a listener presents.
type Certificate struct {
	Subject string    `json:"subject"`
	Issuer  string    `json:"issuer"`
	Expires time.Time `json:"expires"`
	Hosts   []string  `json:"hosts"`
	// Advertised is the host that clients are told, or empty if that depends on the connection.
	Advertised       string `json:"advertised"`
	CoversAdvertised bool   `json:"covers_advertised"`
}

// Mechanism is a SASL mechanism of a listener.
type Mechanism struct {
	Name  string   `json:"name"`
	Users []string `json:"users"`
	// Note says why the users cannot be listed.
	Note string `json:"note,omitempty"`
}

// Authorizer describes access control.
type Authorizer struct {
	Enabled      bool        `json:"enabled"`
	AllowIfNoACL bool        `json:"allow_if_no_acl"`
	ACLs         *int        `json:"acls"` // nil if they were not read
	SuperUsers   []SuperUser `json:"super_users"`
}

// SuperUser is a principal of super.users, and whether it can log in.
type SuperUser struct {
	Principal string `json:"principal"`
	Login     string `json:"login"`
}

func add(list *[]string, text string) {
	if !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}

func (r *Report) warnf(format string, args ...any) { add(&r.Warnings, fmt.Sprintf(format, args...)) }

// fail records each line of err, which may be nil.
func (r *Report) fail(err error) {
	if err == nil {
		return
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		if paste.IsLine(line) && len(r.Errors) > 0 {
			r.Errors[len(r.Errors)-1] += "\n" + line
			continue
		}
		add(&r.Errors, line)
	}
}

// warningLog is a slog.Handler that turns what a start would log into the warnings of a report.
type warningLog struct{ report *Report }

func (warningLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (w warningLog) WithAttrs([]slog.Attr) slog.Handler             { return w }
func (w warningLog) WithGroup(string) slog.Handler                  { return w }

func (w warningLog) Handle(_ context.Context, record slog.Record) error {
	var details []string
	values := map[string]string{}
	for a := range record.Attrs {
		details, values[a.Key] = append(details, a.String()), a.Value.String()
	}
	switch {
	case values["key"] != "" && values["what"] != "":
		w.report.warnf("%s: %s", values["key"], values["what"])
	case len(details) > 0:
		w.report.warnf("%s (%s)", record.Message, strings.Join(details, ", "))
	default:
		w.report.warnf("%s", record.Message)
	}
	return nil
}
