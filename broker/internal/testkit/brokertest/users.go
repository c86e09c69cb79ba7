package brokertest

import (
	"fmt"

	"gregor/broker/internal/testkit/kafkatest"
)

// WithUsers returns the settings of a broker whose only listener is SASL_PLAINTEXT, with the mechanism PLAIN and these
// users. The broker logs in at other brokers as the first.
func WithUsers(users ...string) []string {
	return []string{
		"listeners", "SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms", "PLAIN",
		"sasl.mechanism.inter.broker.protocol", "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config", PlainUsers(users...),
	}
}

// PlainUsers returns the JAAS line of WithUsers.
func PlainUsers(users ...string) string {
	line := fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q",
		users[0], Password(users[0]))
	for _, user := range users {
		line += fmt.Sprintf(" %q=%q", "user_"+user, Password(user))
	}
	return line + ";"
}

// Password returns the password of a user of WithUsers.
func Password(user string) string { return user + "-secret" }

// DialAs connects a client to the first listener and logs in as a user of WithUsers.
func (b *Broker) DialAs(user string) *kafkatest.Client {
	b.T.Helper()
	return b.Dial().Login(user, Password(user))
}
