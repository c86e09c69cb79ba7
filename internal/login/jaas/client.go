package jaas

import (
	"errors"
	"strings"
)

// ParseClient returns a client's login module from the value of sasl.jaas.config, or from the text of a JAAS file. Of a
// file it takes the first module of the section KafkaClient that is for Kerberos, or the first that is not.
func ParseClient(text string, kerberos bool) (Module, error) {
	tokens, err := scan(text)
	if err != nil {
		return Module{}, err
	}
	if len(tokens) < 2 || tokens[1].kind != '{' {
		return ParseLine(text)
	}
	file, err := parseFile(text)
	if err != nil {
		return Module{}, err
	}
	for _, m := range file["KafkaClient"] {
		if strings.HasSuffix(m.Class, ".Krb5LoginModule") == kerberos {
			return m, m.Err
		}
	}
	if kerberos {
		return Module{}, errors.New("there is no section KafkaClient with a Krb5LoginModule for GSSAPI (Kafka's default); " +
			"add one, or set sasl.mechanism")
	}
	return Module{}, errors.New("there is no section KafkaClient with a module for PLAIN, SCRAM or OAUTHBEARER")
}
