package restore

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
)

// credentials are the encoded SCRAM credentials of a user, by the name of the mechanism. Other keys are ignored.
type credentials = map[string]string

// readAddedUsers returns the users of a tree, and whether it has nothing else. That is what gregor security init and
// gregor security user create leave in a directory on which no broker has started.
func readAddedUsers(ctx context.Context, tree meta.Tree) (users map[string]credentials, nothingElse bool, err error) {
	nodes, err := metamove.Read(ctx, tree)
	if err != nil {
		return nil, false, err
	}
	users, nothingElse = map[string]credentials{}, true
	for _, n := range nodes {
		user, isUser := scram.UserAt(n.Path)
		if !isUser {
			nothingElse = nothingElse && slices.Contains([]string{"/", "/config", "/config/users", "/gregor", protection.Path}, n.Path)
			continue
		}
		keys, err := scram.Offline{Tree: tree}.Config(ctx, user)
		if err != nil {
			return nil, false, err
		}
		if canLogIn(keys) {
			users[user] = keys
		}
	}
	return users, nothingElse, nil
}

func canLogIn(c credentials) bool {
	return slices.ContainsFunc(scram.Mechanisms(), func(m scram.Mechanism) bool { return c[m.String()] != "" })
}

// mergeUsers makes sure that the new cluster can be used, although its settings may be older or newer than the backup.
func (p *plan) mergeUsers() error {
	for path := range p.backup.Tree {
		if _, isUser := scram.UserAt(path); isUser {
			keys, err := p.backup.Tree.Config(path)
			p.hadUsers = p.hadUsers || err != nil || canLogIn(keys)
		}
	}
	for user, c := range p.addedUsers {
		if err := p.setCredentials(user, c); err != nil {
			return err
		}
	}
	if len(p.addedUsers) > 0 {
		p.notef("The users that were added to the data directory keep their passwords: %s.",
			listed(slices.Sorted(maps.Keys(p.addedUsers))))
	}
	initial, err := sasl.InitialUsers(p.Settings)
	if err != nil {
		return err
	}
	passwords := map[string]string{}
	maps.Copy(passwords, initial)
	if login := p.nodeLogin(); login != nil {
		if err := p.admitNodes(login); err != nil {
			return err
		}
		maps.Copy(passwords, login.InitialUsers)
	}
	p.noteInitialUsers(passwords)
	return nil
}

// nodeLogin returns nil unless the new nodes log in at each other with a SCRAM password.
func (p *plan) nodeLogin() *sasl.Login {
	name := p.Settings.InterBrokerListener
	if !p.Settings.InQuorum() || !p.Settings.Protocol(name).SASL() {
		return nil
	}
	logins := sasl.NewSet(slog.New(slog.DiscardHandler), time.Now)
	defer logins.Close()
	logins.StayOffline()
	commit, err := logins.Prepare(p.Settings)
	if err != nil { // the files that they name may be mounted only for the broker
		p.notef("The nodes' login cannot be compared with the backup: %v. Run gregor security check before the start.", err)
		return nil
	}
	commit()
	listener := logins.Listener(name)
	if listener == nil {
		return nil
	}
	return listener.SCRAMLogin(strings.ToUpper(p.Settings.Lookup(name, "", "sasl.mechanism.inter.broker.protocol").Value))
}

// admitNodes stores the nodes' password. With another one they would refuse each other, and after the first start only
// someone who knows a password of the backup could correct that.
func (p *plan) admitNodes(login *sasl.Login) error {
	if p.hasPassword(login.User, login.Password, login.Mechanism) {
		return nil
	}
	derived, err := scram.EncodePassword(login.Password, scram.Mechanisms(), nil)
	if err != nil {
		return err
	}
	p.notef("The nodes log in as %s with a password that the backup lacks, so that user gets the one in these settings.",
		prose.Quote(login.User))
	return p.setCredentials(login.User, derived)
}

// noteInitialUsers reports the users of the settings that differ from the backup. They do not override it, because an
// old file must not bring back a deleted user or a replaced password.
func (p *plan) noteInitialUsers(passwords map[string]string) {
	users := slices.DeleteFunc(slices.Sorted(maps.Keys(passwords)), func(user string) bool {
		return p.addedUsers[user] != nil || p.hasPassword(user, passwords[user], scram.Mechanisms()...)
	})
	switch {
	case len(users) == 0:
	case p.hadUsers:
		p.notef("These users of the settings are not in the backup, or have another password there: %s. To set one, "+
			"run gregor security user create NAME --replace with these settings before the first start.", listed(users))
	default:
		p.notef("The backup has no SCRAM users, so the first start creates those of the settings: %s.", listed(users))
	}
}

// hasPassword reports whether the password works with one of the mechanisms. A damaged credential works with none.
func (p *plan) hasPassword(user, password string, mechanisms ...scram.Mechanism) bool {
	keys, _ := p.backup.Tree.Config(quota.Entity{User: user}.Path())
	return slices.ContainsFunc(mechanisms, func(m scram.Mechanism) bool {
		stored, err := scram.Decode(keys[m.String()])
		if err != nil {
			return false
		}
		same, _ := m.Matches(stored, password)
		return same
	})
}

// setCredentials replaces all credentials of a user, and keeps its quotas.
func (p *plan) setCredentials(user string, c credentials) error {
	path := quota.Entity{User: user}.Path()
	keys, err := p.backup.Tree.Config(path)
	if err != nil {
		return err
	}
	for _, m := range scram.Mechanisms() {
		delete(keys, m.String())
		if text := c[m.String()]; text != "" {
			keys[m.String()] = text
		}
	}
	p.backup.Tree[path] = meta.EncodeConfig(keys)
	return nil
}
