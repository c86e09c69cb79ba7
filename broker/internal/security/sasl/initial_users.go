package sasl

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/login/jaas"
	"gregor/internal/meta"
	"gregor/internal/problem/advice"
)

const initialUsersKey = "gregor.initial.scram.users"

// InitialUsers returns the passwords of gregor.initial.scram.users by name.
func InitialUsers(conf *config.Server) (map[string]string, error) {
	setting := conf.Lookup("", "", initialUsersKey)
	users, err := jaas.ParseOptions(setting.Value)
	if err != nil {
		return nil, setting.Errorf("%v", err)
	}
	for name, password := range users {
		if name == "" || password == "" {
			return nil, setting.Errorf(`has an empty name or password; write NAME="PASSWORD"`)
		}
	}
	return users, nil
}

// CreateInitialUsers stores them in a tree that has never had a controller. Later, an old setting must not bring back
// a user or a password that an administrator has removed.
func CreateInitialUsers(ctx context.Context, conf *config.Server, tree meta.Tree, logger *slog.Logger) error {
	users, err := InitialUsers(conf)
	if err != nil || len(users) == 0 {
		return err
	}
	stored := scram.Offline{Tree: tree, Shared: conf.InQuorum() || conf.Lookup("", "", "zookeeper.connect").Value != ""}
	unused, err := stored.Unused(ctx)
	if err != nil {
		return fmt.Errorf("reading the controller epoch: %w", err)
	}
	ensure := stored.Ensure
	if !unused {
		ensure = stored.Has
	}
	var different []string
	for _, user := range slices.Sorted(maps.Keys(users)) {
		same, err := ensure(ctx, user, users[user])
		if err != nil { // the other nodes do the same, and one of them may have been first
			same, err = ensure(ctx, user, users[user])
		}
		if err != nil && unused {
			return fmt.Errorf("creating the user %s of %s: %w", user, initialUsersKey, err)
		}
		if !same {
			different = append(different, user)
		}
	}
	if len(different) > 0 {
		logger.Warn("initial SCRAM users are missing or have other passwords, and are created only at the first start",
			"users", different, "fix", advice.Textf("set them with %s, or remove them from the settings",
				advice.Command("security user create", "--replace")))
	}
	warnOfOtherUsers(ctx, stored, users, logger)
	return nil
}

// warnOfOtherUsers is for someone who takes a user out of the settings, and believes that this locks the user out.
func warnOfOtherUsers(ctx context.Context, stored scram.Offline, initial map[string]string, logger *slog.Logger) {
	const maxNamed = 20
	others, _ := stored.List(ctx) // a user that cannot be read is reported when the users are loaded
	maps.DeleteFunc(others, func(user string, _ []string) bool { return initial[user] != "" })
	if names := slices.Sorted(maps.Keys(others)); len(names) > 0 {
		logger.Warn("SCRAM users that the settings do not list can still log in", "users", names[:min(len(names), maxNamed)],
			"count", len(names),
			"fix", advice.Textf("if one should not, remove it with %s", advice.Command("security user delete")))
	}
}
