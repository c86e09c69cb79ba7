package clientconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/jaas"
	"gregor/internal/javaopts"
	"gregor/internal/textfile"
)

const (
	jaasKey    = "sasl.jaas.config"
	handlerKey = "sasl.login.callback.handler.class"

	mechanismNames = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM"

	// maxJAASSize is the broker's limit, because a broker and its tools often share one file.
	maxJAASSize = 8 << 20
)

// loginModule is the JAAS login module of the client.
type loginModule struct {
	class   string
	options map[string]string
	place   string // for errors
}

func (m loginModule) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", m.place, fmt.Errorf(format, args...))
}

// isToken reports whether the user and the password are those of a delegation token.
func (m loginModule) isToken() bool { return strings.EqualFold(m.options["tokenauth"], "true") }

// loginModule reads sasl.jaas.config or, as Java does without it, the JAAS file of KAFKA_OPTS.
func (f file) loginModule(mechanism string) (m loginModule, err error) {
	parse := func(text string) (class string, options map[string]string, err error) {
		module, err := jaas.ParseClient(text, mechanism == kerberosMechanism)
		return module.Class, module.Options, err
	}
	if line := f.get(jaasKey); line != "" {
		m.place = f.place(jaasKey)
		if m.class, m.options, err = parse(line); err != nil {
			return m, m.errorf(`%w; it must have the form MODULE required username="..." `+
				`password="..."; with a backslash at the end of each line that continues`, err)
		}
		return m, nil
	}
	path := javaopts.JAASFile(f.javaOptions)
	if path == "" {
		return m, fmt.Errorf("%s asks for SASL but has no login; set %s, or name a JAAS file with a section KafkaClient "+
			"in KAFKA_OPTS=-Djava.security.auth.login.config=FILE", f.path, jaasKey)
	}
	text, err := textfile.ReadFile(path, maxJAASSize)
	if err != nil {
		return m, fmt.Errorf("cannot read the JAAS file that KAFKA_OPTS names: %w", err)
	}
	m.place = path + " (from KAFKA_OPTS)"
	if m.class, m.options, err = parse(text); err != nil {
		return m, m.errorf("%w", err)
	}
	return m, nil
}

func (f file) mechanism() (sasl.Mechanism, loginModule, error) {
	name := strings.ToUpper(f.get("sasl.mechanism"))
	if name == "" || name == kerberosMechanism {
		mechanism, err := f.kerberos()
		return mechanism, loginModule{}, err
	}
	if !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", bearerMechanism, iamMechanism}, name) {
		return nil, loginModule{}, f.errorf("sasl.mechanism", "must be %s", mechanismNames)
	}
	module, err := f.loginModule(name)
	if err != nil {
		return nil, module, err
	}
	mechanism, err := f.mechanismWith(name, module)
	return mechanism, module, err
}

func (f file) mechanismWith(name string, module loginModule) (sasl.Mechanism, error) {
	user, password := module.options["username"], module.options["password"]
	switch {
	case name == iamMechanism:
		return f.iam(module)
	case name == bearerMechanism:
		return f.bearer(module)
	case f.get(handlerKey) != "":
		return nil, f.errorf(handlerKey, "not supported with %s; remove it, and give the password in %s", name, jaasKey)
	case !strings.HasSuffix(module.class, ".PlainLoginModule") && !strings.HasSuffix(module.class, ".ScramLoginModule"):
		return nil, module.errorf(
			"the login module is not supported with %s; use Kafka's PlainLoginModule or ScramLoginModule", name)
	case user == "" || password == "":
		return nil, module.errorf(`the options username="..." and password="..." are required`)
	case name == "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: module.isToken()}
	if name == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}
