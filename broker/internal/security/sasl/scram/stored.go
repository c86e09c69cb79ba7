package scram

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"fmt"
	"path"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/protocol/scramsalt"
)

const (
	usersPath = "/config/users"
	// DecoyKeyPath has the secret of Users.Decoy. Salts that changed with a restart, or from broker to broker, would
	// tell that a user does not exist.
	DecoyKeyPath = "/gregor/scram-decoy-key"
)

// UserAt returns the user whose credentials the configuration node at path holds. It reports false for other nodes.
func UserAt(path string) (user string, ok bool) {
	entity, err := quota.EntityAt(path)
	return entity.User, err == nil && entity.User != "" && entity.Client == ""
}

// DecoyKey returns the cluster's secret for Users.Decoy, and creates it if there is none.
func DecoyKey(ctx context.Context, tree meta.Tree) ([]byte, error) {
	if err := metatree.Ensure(ctx, tree, DecoyKeyPath, []byte(rand.Text())); err != nil {
		return nil, err
	}
	key, _, err := tree.Get(ctx, DecoyKeyPath)
	return key, err
}

// Offline reads and changes users directly in a tree, which no broker need have used yet.
type Offline struct {
	Tree meta.Tree
	// Shared says that brokers may be running on the tree, and have to be notified.
	Shared bool
}

// List returns the names of the mechanisms for which each user has a credential.
func (o Offline) List(ctx context.Context) (map[string][]string, error) {
	nodes, err := o.Tree.Children(ctx, usersPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	users := map[string][]string{}
	for _, node := range nodes {
		config, _, err := o.read(ctx, usersPath+"/"+node)
		if err != nil {
			return nil, err
		}
		user, ok := UserAt(usersPath + "/" + node)
		for _, m := range Mechanisms() {
			if ok && config[m.String()] != "" {
				users[user] = append(users[user], m.String())
			}
		}
	}
	return users, nil
}

// Unused reports whether the tree has never had a controller, so that nobody can have changed or deleted a user.
func (o Offline) Unused(ctx context.Context) (bool, error) {
	data, _, err := o.Tree.Get(ctx, meta.ControllerEpochPath)
	if errors.Is(err, meta.ErrNoNode) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	epoch, err := meta.DecodeEpoch(data)
	return epoch == 0 && err == nil, err
}

// Load copies all users into users. It leaves out the credentials that cannot be read or used.
func (o Offline) Load(ctx context.Context, users *Users) error {
	nodes, err := o.Tree.Children(ctx, usersPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	for _, node := range nodes {
		config, _, err := o.read(ctx, usersPath+"/"+node)
		if user, ok := UserAt(usersPath + "/" + node); ok && err == nil {
			_ = users.Set(user, config)
		}
	}
	return ctx.Err()
}

// Set replaces all credentials of a user with those of a password, one for each of the mechanisms, so that an earlier
// password stops working. The user's quotas stay.
func (o Offline) Set(ctx context.Context, user, password string, mechanisms []Mechanism) error {
	stored, err := o.Config(ctx, user)
	if err != nil {
		return err
	}
	credentials, err := EncodePassword(password, mechanisms, stored)
	if err != nil {
		return err
	}
	if err := metatree.Ensure(ctx, o.Tree, quota.Entity{User: user}.Path(), meta.EncodeConfig(nil)); err != nil {
		return err
	}
	_, err = o.replace(ctx, user, credentials)
	return err
}

// EncodePassword returns the credentials for a password, as keys of a user's configuration. They take the place of
// those in stored, which may be nil.
func EncodePassword(password string, mechanisms []Mechanism, stored map[string]string) (map[string]string, error) {
	credentials := map[string]string{}
	for _, m := range mechanisms {
		old, unusable := Decode(stored[m.String()])
		same := false
		if unusable == nil {
			same, _ = m.Matches(old, password) // an error is repeated below, unless it is about the old credential
		}
		c, err := m.Derive(password, scramsalt.For(old.Salt, same), MinIterations)
		if err != nil {
			return nil, err
		}
		credentials[m.String()] = c.Encode()
	}
	return credentials, nil
}

// Ensure creates a user for all mechanisms, unless it has a credential. It reports whether all its credentials then
// belong to the password.
func (o Offline) Ensure(ctx context.Context, user, password string) (same bool, err error) {
	exists, same, err := o.compare(ctx, user, password)
	if exists || err != nil {
		return same, err
	}
	err = o.Set(ctx, user, password, Mechanisms())
	return err == nil, err
}

// Has reports whether a user has credentials, which all belong to the password.
func (o Offline) Has(ctx context.Context, user, password string) (bool, error) {
	_, same, err := o.compare(ctx, user, password)
	return same, err
}

func (o Offline) compare(ctx context.Context, user, password string) (exists, same bool, err error) {
	config, err := o.Config(ctx, user)
	if err != nil {
		return false, false, err
	}
	for _, m := range Mechanisms() {
		if config[m.String()] == "" {
			continue
		}
		exists = true
		stored, err := Decode(config[m.String()])
		if err != nil {
			return true, false, fmt.Errorf("user %s: %s %w", user, m, err)
		}
		if same, err := m.Matches(stored, password); !same {
			return true, false, err
		}
	}
	return exists, exists, nil
}

// Matches reports whether a credential belongs to a password.
func (m Mechanism) Matches(c Credential, password string) (bool, error) {
	derived, err := m.Derive(password, c.Salt, c.Iterations)
	return err == nil && hmac.Equal(derived.StoredKey, c.StoredKey), err
}

// Config returns the stored configuration of a user, as Users.Set takes it.
func (o Offline) Config(ctx context.Context, user string) (map[string]string, error) {
	config, _, err := o.read(ctx, quota.Entity{User: user}.Path())
	return config, err
}

// Delete removes the credentials of a user, and reports whether there were any.
func (o Offline) Delete(ctx context.Context, user string) (existed bool, err error) {
	return o.replace(ctx, user, nil)
}

func (o Offline) replace(ctx context.Context, user string, credentials map[string]string) (existed bool, err error) {
	node := quota.Entity{User: user}.Path()
	config, version, err := o.read(ctx, node)
	if err != nil {
		return false, err
	}
	for _, m := range Mechanisms() {
		existed = existed || config[m.String()] != ""
		delete(config, m.String())
		if text, ok := credentials[m.String()]; ok {
			config[m.String()] = text
		}
	}
	if !existed && len(credentials) == 0 {
		return false, nil
	}
	ops := []meta.Op{meta.SetOp(node, meta.EncodeConfig(config), version)}
	if o.Shared {
		if err := metatree.Ensure(ctx, o.Tree, meta.ConfigChangesPath, nil); err != nil {
			return false, err
		}
		change := meta.ConfigChange{Entity: "users/" + path.Base(node)}
		ops = append(ops, meta.SequentialOp(meta.ConfigChangePrefix, change.Encode()))
	}
	if err = o.Tree.Multi(ctx, ops...); errors.Is(err, meta.ErrBadVersion) {
		err = fmt.Errorf("someone else has just changed the user %s; try again", user)
	}
	return existed, err
}

func (o Offline) read(ctx context.Context, node string) (config map[string]string, version int32, err error) {
	data, version, err := o.Tree.Get(ctx, node)
	if errors.Is(err, meta.ErrNoNode) || err == nil && len(data) == 0 {
		return map[string]string{}, version, nil
	}
	if err == nil {
		config, err = meta.DecodeConfig(data)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s: %w", node, err)
	}
	return config, version, nil
}
