package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/protocol/scramsalt"
)

// Kafka's bounds on the iterations of a SCRAM credential. The minimum is also its default.
const minIterations, maxIterations = 4096, 16384

// SetPassword gives a user the Password of a credential. Use it in place of kadm's AlterUserSCRAMs, whose salts are
// not text. It sets one credential, because Kafka rejects a request that names a user twice.
func SetPassword(ctx context.Context, client *kadm.Client, c kadm.UpsertSCRAM) (kadm.AlteredUserSCRAMs, error) {
	if c.Iterations == 0 {
		c.Iterations = minIterations
	}
	if c.Iterations < minIterations || c.Iterations > maxIterations {
		return nil, fmt.Errorf("user %s: %d iterations are not allowed; use %d to %d",
			c.User, c.Iterations, minIterations, maxIterations)
	}
	if c.Password == "" {
		return nil, fmt.Errorf("user %s: the password is empty; give one", c.User)
	}
	c.Salt = scramsalt.New()
	salted, err := scramsalt.Apply(int8(c.Mechanism), c.Password, c.Salt, int(c.Iterations))
	if err != nil {
		return nil, fmt.Errorf("user %s: %w", c.User, err)
	}
	c.Password, c.SaltedPassword = "", salted
	return client.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{c})
}
