package user

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	changes "gregor/internal/admin"
	"gregor/log/logdir"
)

// store is where the users are.
type store interface {
	// list returns the mechanisms of at least those of the named users that exist, or of all users.
	list(ctx context.Context, names ...string) (map[string][]string, error)
	// set gives a user a password for the wanted mechanisms, and removes the others that it had.
	set(ctx context.Context, name, password string, wanted, had []string) error
	delete(ctx context.Context, users []account) error
}

func mechanisms() map[string]kadm.ScramMechanism {
	return map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}
}

// cluster is reached through a running broker.
type cluster struct{ session *admin.Session }

func (c cluster) list(ctx context.Context, names ...string) (map[string][]string, error) {
	described, err := c.session.Admin.DescribeUserSCRAMs(ctx, names...)
	if err != nil {
		return nil, explainRequest(err, "describe")
	}
	users := map[string][]string{}
	for name, d := range described {
		if d.Err != nil && !errors.Is(d.Err, kerr.ResourceNotFound) {
			return nil, fmt.Errorf("user %s: %w", name, admin.BrokerError(d.Err, d.ErrMessage))
		}
		for _, credential := range d.CredInfos {
			users[name] = append(users[name], credential.Mechanism.String())
		}
		slices.Sort(users[name])
	}
	return users, nil
}

func passwordsOf(name, password string, wanted []string) (passwords []changes.Password) {
	for _, mechanism := range wanted {
		passwords = append(passwords, changes.Password{User: name, Password: password, Mechanism: int8(mechanisms()[mechanism])})
	}
	return passwords
}

func (c cluster) set(ctx context.Context, name, password string, wanted, had []string) error {
	unwanted := slices.DeleteFunc(slices.Clone(had), func(m string) bool { return slices.Contains(wanted, m) })
	return c.alter(ctx, passwordsOf(name, password, wanted), account{Name: name, Mechanisms: unwanted})
}

func (c cluster) delete(ctx context.Context, users []account) error {
	err := c.alter(ctx, nil, users...)
	if err == nil || c.session.Connection.Outcome(kmsg.AlterUserSCRAMCredentials, err) != nil {
		return err
	}
	// The lost response may have been for only some of the credentials.
	left, listErr := c.list(ctx)
	if listErr != nil || slices.ContainsFunc(users, func(a account) bool { return left[a.Name] != nil }) {
		return err
	}
	return nil
}

func (c cluster) alter(ctx context.Context, set []changes.Password, remove ...account) error {
	var credentials []changes.Credential
	for _, a := range remove {
		for _, mechanism := range a.Mechanisms {
			credentials = append(credentials, changes.Credential{Name: a.Name, Mechanism: int8(mechanisms()[mechanism])})
		}
	}
	client := c.session.Client
	return explainRequest(changes.AlterUsers(ctx, client, question.Compare(client), set, credentials), "alter")
}

func explainRequest(err error, operation string) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("this needs the permission %s on the cluster; connect as a super user (%s)",
			operation, kerr.ClusterAuthorizationFailed.Message)
	}
	return admin.Unsupported(err, "managing users", "2.7")
}

// metadata is that of a stopped broker, or a ZooKeeper.
type metadata struct{ tools *broker.MetadataTools }

func (m metadata) list(ctx context.Context, _ ...string) (map[string][]string, error) {
	users, err := m.tools.Users(ctx)
	if errors.Is(err, logdir.ErrInUse) {
		err = fmt.Errorf("%w, or go through the running broker with -b or -F instead", err)
	}
	return users, err
}

func (m metadata) set(ctx context.Context, name, password string, wanted, _ []string) error {
	return m.tools.SetUser(ctx, name, password, wanted...)
}

func (m metadata) delete(ctx context.Context, users []account) error {
	for _, a := range users {
		if _, err := m.tools.DeleteUser(ctx, a.Name); err != nil {
			return err
		}
	}
	return nil
}

// neverStarted reports whether an error of list says that there is no metadata yet.
func neverStarted(err error) bool { return errors.Is(err, fs.ErrNotExist) }
