package link

import (
	"context"
	"fmt"

	"gregor/broker/internal/scram"
	"gregor/broker/meta"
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
		credential, err := own.Mechanism.Derive(own.Password, scram.NewSalt(), scram.MinIterations)
		if err == nil {
			err = users.Set(own.User, map[string]string{own.Mechanism.String(): credential.Encode()})
		}
		if err != nil {
			return fmt.Errorf("user %s of the inter-broker listener's sasl.jaas.config: %w", own.User, err)
		}
	}
	logins.SetInterimUsers(users)
	return nil
}

// SeedLogin creates the SCRAM user with which the nodes log in at each other, if this node has started a new cluster
// without it. Nobody could log in to create it otherwise. It must be called before the users are read from the tree.
func (g *Gate) SeedLogin(ctx context.Context, tree meta.Tree) error {
	own := g.config.Listeners.PeerSCRAMLogin()
	if own == nil || !g.isNew {
		return nil
	}
	users := scram.Offline{Tree: tree, Shared: true}
	stored, err := users.Config(ctx, own.User)
	if err != nil || stored[own.Mechanism.String()] != "" {
		return err
	}
	if _, err = users.Ensure(ctx, own.User, own.Password); err != nil {
		// The other nodes of a new cluster try the same, and one of them may have been first.
		if stored, _ = users.Config(ctx, own.User); stored[own.Mechanism.String()] == "" {
			return fmt.Errorf("creating the inter-broker user %s: %w", own.User, err)
		}
		return nil
	}
	g.config.Logger.Info("created the user with which the nodes log in at each other", "user", own.User)
	return nil
}
