package clientconfig

import (
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker"
)

func (f file) mechanism() (sasl.Mechanism, error) {
	name := strings.ToUpper(f.get("sasl.mechanism"))
	if name != "PLAIN" && name != "SCRAM-SHA-256" && name != "SCRAM-SHA-512" {
		return nil, f.errorf("sasl.mechanism",
			"must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; GSSAPI (Kafka's default) and OAUTHBEARER are not supported")
	}
	module, options, err := broker.ParseJAAS(f.get("sasl.jaas.config"))
	user, password := options["username"], options["password"]
	switch {
	case err != nil:
		return nil, f.errorf("sasl.jaas.config", `%w; it must have the form MODULE required username="..." `+
			`password="..."; with a backslash at the end of each line that continues`, err)
	case !strings.HasSuffix(module, ".PlainLoginModule") && !strings.HasSuffix(module, ".ScramLoginModule"):
		return nil, f.errorf("sasl.jaas.config",
			"the login module is not supported; use Kafka's PlainLoginModule or ScramLoginModule")
	case user == "" || password == "":
		return nil, f.errorf("sasl.jaas.config", `the options username="..." and password="..." are required`)
	case name == "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: strings.EqualFold(options["tokenauth"], "true")}
	if name == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}
