package overviewweb

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/topicview"
)

// firstSteps tells the user of a new broker how to get a record in and out.
type firstSteps struct {
	brokerview.Bootstrap
	Topic string // empty until it is created
	// Properties is the client.properties that the commands name. It is empty for a plaintext listener.
	Properties string
	TLS        bool
	// Mechanism is empty unless the listener has one that gregor's commands support.
	Mechanism string
}

// exampleTopic is the topic that the first steps create.
const exampleTopic = "greetings"

// firstTopic reports whether the first steps are still needed, and returns the topic of the first one once it is done.
func firstTopic(o overview) (name string, isNew bool) {
	if o.Topics != 1 || len(o.Largest.Items) != 1 || o.Totals == nil {
		return "", o.Topics == 0
	}
	only := o.Largest.Items[0]
	// A topic of another name is taken to be in real use once it has more than the record of the second step.
	return only.Name, only.Name == exampleTopic || (only.Records <= 1 && only.Health == topicview.Healthy)
}

// Name returns the topic that the commands name.
func (s *firstSteps) Name() string { return cmp.Or(s.Topic, exampleTopic) }

func firstStepsFor(b brokerview.Bootstrap, user string) *firstSteps {
	steps := &firstSteps{Bootstrap: b, TLS: strings.HasSuffix(b.Protocol, "SSL")}
	if b.Protocol == "PLAINTEXT" {
		return steps
	}
	lines := []string{"security.protocol=" + b.Protocol}
	if steps.TLS {
		lines = append(lines, "ssl.truststore.location=ca.pem", "ssl.truststore.type=PEM")
	}
	for _, mechanism := range []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"} {
		if slices.Contains(b.Mechanisms, mechanism) {
			steps.Mechanism = mechanism
			lines = append(lines, "sasl.mechanism="+mechanism, jaasLine(mechanism, user))
			break
		}
	}
	steps.Properties = strings.Join(lines, "\n")
	return steps
}

// jaasLine leaves a placeholder for a name that would have to be escaped for both JAAS and the properties file.
func jaasLine(mechanism, user string) string {
	needsEscape := func(r rune) bool { return r > unicode.MaxASCII || !unicode.IsPrint(r) || r == '"' || r == '\\' }
	if user == "" || strings.ContainsFunc(user, needsEscape) {
		user = "USER"
	}
	module := "scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "plain.PlainLoginModule"
	}
	return fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.%s required \\\n"+
		`    username="%s" password="PASSWORD";`, module, user)
}
