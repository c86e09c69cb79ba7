package clientconfig

import (
	"fmt"
	"strings"

	"gregor/internal/files/textfile"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/jaas"
)

const (
	jaasKey    = "sasl.jaas.config"
	handlerKey = "sasl.login.callback.handler.class"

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
	path := jaas.ConfigFile(f.javaOptions)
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

// readLogin sets c.SASL, and keeps what it was built from for MirrorSource.
func (c *Config) readLogin() (err error) {
	f := c.source
	var parse func(loginModule) (clientauth.Login, error)
	name := strings.ToUpper(f.get("sasl.mechanism"))
	switch name {
	case "", kerberosMechanism:
		c.SASL, err = f.kerberos()
		return err
	case clientauth.Plain, clientauth.SCRAM256, clientauth.SCRAM512:
		parse = func(m loginModule) (clientauth.Login, error) { return f.password(name, m) }
	case bearerMechanism:
		parse = f.bearer
	case iamMechanism:
		parse = f.iam
	default:
		return f.errorf("sasl.mechanism", "must be %s", clientauth.Mechanisms)
	}
	if c.module, err = f.loginModule(name); err != nil {
		return err
	}
	if c.login, err = parse(c.module); err != nil {
		return err
	}
	if c.SASL, err = c.login.SASL(); err != nil {
		return c.module.errorf("%w", err)
	}
	return nil
}

func (f file) password(mechanism string, m loginModule) (none clientauth.Login, err error) {
	if f.get(handlerKey) != "" {
		return none, f.errorf(handlerKey, "not supported with %s; remove it, and give the password in %s", mechanism, jaasKey)
	}
	if !strings.HasSuffix(m.class, ".PlainLoginModule") && !strings.HasSuffix(m.class, ".ScramLoginModule") {
		return none, m.errorf(
			"the login module is not supported with %s; use Kafka's PlainLoginModule or ScramLoginModule", mechanism)
	}
	return clientauth.ParsePassword(mechanism, m.options), nil
}
