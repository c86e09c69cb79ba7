package link

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// loadUsers lets the users of the local metadata log in, and the node's own login at the others. That one is all that
// an empty node knows, and it is newer than the local metadata if the password has changed while the node was down.
func (g *Gate) loadUsers(ctx context.Context, local meta.Tree) error {
	logins := g.config.Listeners.SASL()
	if logins.Listener(g.listener) == nil {
		return nil
	}
	users := new(scram.Users)
	if local != nil {
		if err := (scram.Offline{Tree: local}).Load(ctx, users); err != nil {
			return err
		}
		if key, _, err := local.Get(ctx, scram.DecoyKeyPath); err == nil {
			logins.SetDecoyKey(key)
		}
	}
	if own := g.config.Listeners.PeerSCRAMLogin(); own != nil {
		if err := users.SetPassword(own.User, own.Password); err != nil {
			return fmt.Errorf("user %s of the inter-broker listener's sasl.jaas.config: %w", own.User, err)
		}
	}
	logins.SetInterimUsers(users)
	return nil
}

// SeedLogin gives a new cluster the SCRAM users of the inter-broker listener's JAAS line, unless it has them: nobody
// could log in to create them otherwise. It must be called before the users are read from the tree.
func (g *Gate) SeedLogin(ctx context.Context, tree meta.Tree) error {
	own := g.config.Listeners.PeerSCRAMLogin()
	if own == nil {
		return nil
	}
	users := scram.Offline{Tree: tree, Shared: true}
	unused, err := users.Unused(ctx)
	if err != nil {
		return fmt.Errorf("reading the controller epoch: %w", err)
	}
	if !unused {
		if len(own.InitialUsers) > 0 {
			g.config.Logger.Info("the cluster has its users; you can remove the user_NAME options from the " +
				"inter-broker listener's sasl.jaas.config")
		}
		return g.resetPassword(ctx, users, own.User, own.Password)
	}
	for user, password := range own.Passwords() {
		same, err := users.Ensure(ctx, user, password)
		if err != nil { // the other nodes do the same, and one of them may have been first
			same, err = users.Ensure(ctx, user, password)
		}
		if err != nil {
			return fmt.Errorf("creating the user %s: %w", user, err)
		}
		if !same {
			g.config.Logger.Warn("the cluster has a user of the inter-broker listener's sasl.jaas.config with another "+
				"password; correct the file, or run gregor security user create --replace", "user", user)
		}
	}
	return nil
}

// resetPassword stores the nodes' password if the settings ask for that. The node has reached the quorum with it, so a
// majority has it too.
func (g *Gate) resetPassword(ctx context.Context, users scram.Offline, user, password string) error {
	if !config.ResetPassword.Of(g.config.Settings.Current()) {
		return nil
	}
	store := func() error {
		if err := metatree.Sync(ctx, users.Tree); err != nil {
			return err
		}
		if same, _ := users.Has(ctx, user, password); same { // a credential that cannot be read is replaced too
			return nil
		}
		return users.Set(ctx, user, password, scram.Mechanisms())
	}
	// All nodes do this at once, and each may come between this one's read and write.
	err := store()
	for range g.config.Settings.Current().Cluster.Nodes {
		if err != nil {
			err = store()
		}
	}
	if err != nil {
		return fmt.Errorf("resetting the password of %s: %w", user, err)
	}
	g.config.Logger.Warn("the cluster has the password of the inter-broker listener's sasl.jaas.config; remove "+
		config.ResetPassword.Name()+", and log in as this user to set other lost passwords", "user", user)
	return nil
}
