package integration_test

import (
	"testing"

	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
)

func TestAChangedPasswordShowsAsAStaleLogin(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := newSecuredCluster(t, 3, "SASL_PLAINTEXT", "password.encoder.secret", "secret",
			"controlled.shutdown.enable", "false")
		c.startAll()
		c.produce(0, 1, 2)
		b := c.Brokers[0]
		setLogin := func(password string) { // also spares the wait for the next check
			b.Dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(scramLoginKey, scramLogin(password)))
		}

		store := func(password string) {
			credential, err := scram.SHA256.Derive(password, scram.NewSalt(), scram.MinIterations)
			brokertest.Must(t, err)
			b.StoreConfig("/config/users/broker", map[string]string{"SCRAM-SHA-256": credential.Encode()})
			b.Change(brokertest.ConfigNotification("users/broker"))
		}

		store("next")
		setLogin("right")
		b.AwaitStuck(problem.StaleLogin, "sasl.jaas.config")

		setLogin("next")
		b.AwaitUnstuck(problem.StaleLogin)

		// In the other order, the broker can log in throughout.
		setLogin("mistyped")
		setLogin("third")
		b.AwaitStuck(problem.StaleLogin, "logs in with the previous one")
		dialer := listenersOf(b).Dialer("test")
		conn, err := dialer.Dial(t.Context(), listenersOf(b).Registered(), nil)
		brokertest.Must(t, err)
		conn.Close()
		store("third")
		b.AwaitUnstuck(problem.StaleLogin)
	})
}
