package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// Users returns the SCRAM users, each with the names of its mechanisms.
func (t Tools) Users(ctx context.Context) (users map[string][]string, err error) {
	err = t.withUsers(ctx, false, func(stored scram.Offline) (err error) {
		users, err = stored.List(ctx)
		return err
	})
	return users, err
}

// SetUser creates a SCRAM user or replaces all its credentials, for the mechanisms named or else for SCRAM-SHA-256 and
// SCRAM-SHA-512. It also works before the broker's first start. On ZooKeeper, brokers may be running.
func (t Tools) SetUser(ctx context.Context, name, password string, mechanisms ...string) error {
	if name == "" || password == "" {
		return errors.New("a user needs a name and a password")
	}
	var chosen []scram.Mechanism
	for _, text := range mechanisms {
		mechanism, ok := scram.Named(text)
		if !ok {
			return fmt.Errorf("%q is not a SCRAM mechanism; use SCRAM-SHA-256 or SCRAM-SHA-512", text)
		}
		chosen = append(chosen, mechanism)
	}
	if chosen == nil {
		chosen = scram.Mechanisms()
	}
	return t.withUsers(ctx, true, func(stored scram.Offline) error { return stored.Set(ctx, name, password, chosen) })
}

// EnsureUser creates a user as SetUser does, unless it exists. It reports whether the user then has this password.
func (t Tools) EnsureUser(ctx context.Context, name, password string) (same bool, err error) {
	if name == "" || password == "" {
		return false, errors.New("a user needs a name and a password")
	}
	err = t.withUsers(ctx, true, func(stored scram.Offline) (err error) {
		same, err = stored.Ensure(ctx, name, password)
		return err
	})
	return same, err
}

// DeleteUser removes the SCRAM credentials of a user, and reports whether there were any.
func (t Tools) DeleteUser(ctx context.Context, name string) (existed bool, err error) {
	err = t.withUsers(ctx, false, func(stored scram.Offline) (err error) {
		existed, err = stored.Delete(ctx, name)
		if err != nil || !existed {
			return err
		}
		return tokens.DeleteOf(ctx, stored.Tree, stored.Shared, name)
	})
	return existed, err
}

func (t Tools) withUsers(ctx context.Context, create bool, do func(scram.Offline) error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	shared := conf.ZooKeeper.Connect != ""
	use := func(tree meta.Tree) error {
		if err := metadatadir.CheckNotMoved(ctx, tree, "this configuration's store"); err != nil {
			return err
		}
		return do(scram.Offline{Tree: tree, Shared: shared})
	}
	if shared {
		return t.withZooKeeper(ctx, conf, create, use)
	}
	switch n, err := findNode(conf); {
	case err != nil:
		return err
	case n != nil:
		return n.view(func(tree meta.Tree) error { return explainReadOnly(use(tree), n) })
	}
	if !conf.InCluster() {
		if err := metadatadir.CheckNotNode(ctx, vfs.OS(), metadatadir.SearchPath(conf)); err != nil {
			return err
		}
	}
	if create {
		if err := prepareMetadataDir(conf); err != nil {
			return err
		}
	}
	return withEmbedded(conf, create, use)
}

// explainReadOnly names the fix for a change of users on a node, where it would bypass the quorum.
func explainReadOnly(err error, n *node) error {
	if !errors.Is(err, state.ErrReadOnly) {
		return err
	}
	return fmt.Errorf("%s belongs to a node of a cluster, whose users can be changed only while it runs: start the "+
		"cluster, and run gregor security user with -b or -F in place of --config and --data-dir; if the nodes' own "+
		"password is lost, start them all with the new one and %s=true", n.dir, config.ResetPassword.Name())
}

// prepareMetadataDir creates the directory of a broker that has never started. It refuses those of Apache Kafka, which
// could not be imported once they have metadata.
func prepareMetadataDir(conf *config.Server) error {
	location, err := metadatadir.ForEmbedded(vfs.OS(), conf, slog.New(slog.DiscardHandler))
	if err != nil || location.Exists {
		return err
	}
	empty, err := adopt.Empty(adopt.Options{FS: vfs.OS(), Dirs: location.Searched})
	if err != nil {
		return err
	}
	if !empty {
		return fmt.Errorf("the log directories have data but no %s; run gregor data import first", meta.FileName)
	}
	return os.MkdirAll(location.Dir, 0o755)
}
