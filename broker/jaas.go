package broker

import "gregor/broker/internal/security/sasl/jaas"

// ParseJAAS reads the value of sasl.jaas.config, or the section KafkaClient in the text of a JAAS file, and returns the
// class of the login module with its options. The error names the place of a mistake and holds no secret.
func ParseJAAS(line string) (module string, options map[string]string, err error) {
	m, err := jaas.ParseClient(line)
	return m.Class, m.Options, err
}
