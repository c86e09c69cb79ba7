package broker

import "gregor/internal/login/jaas"

// ParseJAAS reads the value of sasl.jaas.config, or the section KafkaClient in the text of a JAAS file, and returns the
// class of the login module with its options. The error names the place of a mistake and holds no secret.
func ParseJAAS(line string) (module string, options map[string]string, err error) {
	m, err := jaas.ParseClient(line, false)
	return m.Class, m.Options, err
}
