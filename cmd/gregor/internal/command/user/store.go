package user

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/log/logdir"
)

// store is where the users are.
type store interface {
	// list returns the mechanisms of at least those of the named users that exist, or of all users.
	list(ctx context.Context, names ...string) (map[string][]string, error)
	// set gives a user a password for the wanted mechanisms, and removes the others that it had.
	set(ctx context.Context, name, password string, wanted, had []string) error
	delete(ctx context.Context, name string, had []string) error
}

func mechanisms() map[string]kadm.ScramMechanism {
	return map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}
}

// cluster changes one credential with each request, because Kafka rejects a request that names a user twice.
type cluster struct{ admin *kadm.Client }

func (c cluster) list(ctx context.Context, names ...string) (map[string][]string, error) {
	described, err := c.admin.DescribeUserSCRAMs(ctx, names...)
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

func (c cluster) set(ctx context.Context, name, password string, wanted, had []string) error {
	for i, mechanism := range wanted {
		credential := kadm.UpsertSCRAM{User: name, Mechanism: mechanisms()[mechanism], Password: password}
		err := alterError(admin.SetPassword(ctx, c.admin, credential))
		if err != nil && i > 0 {
			return fmt.Errorf("%w; only %s was set, so repeat the command with --replace", err, wanted[0])
		}
		if err != nil {
			return err
		}
	}
	return c.delete(ctx, name, slices.DeleteFunc(slices.Clone(had), func(m string) bool { return slices.Contains(wanted, m) }))
}

func (c cluster) delete(ctx context.Context, name string, had []string) error {
	for _, mechanism := range had {
		deletion := []kadm.DeleteSCRAM{{User: name, Mechanism: mechanisms()[mechanism]}}
		if err := alterError(c.admin.AlterUserSCRAMs(ctx, deletion, nil)); err != nil {
			return err
		}
	}
	return nil
}

func alterError(results kadm.AlteredUserSCRAMs, err error) error {
	if err != nil {
		return explainRequest(err, "alter")
	}
	for name, r := range results {
		if r.Err != nil {
			return fmt.Errorf("user %s: %w", name, admin.BrokerError(r.Err, r.ErrMessage))
		}
	}
	return nil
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

func (m metadata) delete(ctx context.Context, name string, _ []string) error {
	_, err := m.tools.DeleteUser(ctx, name)
	return err
}

// neverStarted reports whether an error of list says that there is no metadata yet.
func neverStarted(err error) bool { return errors.Is(err, fs.ErrNotExist) }
