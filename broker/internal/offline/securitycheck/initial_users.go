package securitycheck

import (
	"context"

	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
)

// addInitialUsers counts the users of gregor.initial.scram.users if the next start will create them.
func (c *checker) addInitialUsers(ctx context.Context, stored scram.Offline) error {
	users, _ := sasl.InitialUsers(c.conf) // the listeners' check reports a mistake
	if len(users) == 0 {
		return nil
	}
	unused, err := stored.Unused(ctx)
	for user, password := range users {
		if unused && c.users[user] == nil {
			c.addUser(user, password)
		}
	}
	return err
}

// addUser counts a user whose password the next start sets.
func (c *checker) addUser(user, password string) {
	c.users[user] = nil
	for _, m := range scram.Mechanisms() {
		c.users[user] = append(c.users[user], m.String())
	}
	c.fail(c.logins.Users().SetPassword(user, password))
}
