package startstate

import (
	"context"
	"time"

	"gregor/broker/internal/core/filewatch"
	"gregor/internal/admin/declared"
)

// passwordTimeout is short, because other secrets wait for the watcher meanwhile.
const passwordTimeout = 5 * time.Second

// followPasswords gives the password files of an applied state to the watcher.
func (a *Applier) followPasswords(state *declared.State) {
	files := state.PasswordFiles()
	a.config.Secrets.Add(filewatch.Source{Files: files.Paths, Reload: func() error {
		a.following.Lock()
		defer a.following.Unlock()
		if a.stopped {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), passwordTimeout)
		defer cancel()
		users, err := files.ApplyChanges(ctx, a.target, a.history.remember)
		if len(users) > 0 {
			a.config.Logger.Info("secrets reloaded", "users", users)
		}
		return err
	}})
}

// StopFollowing ends the changes of passwords. The watcher outlives the parts of the broker that they need.
func (a *Applier) StopFollowing() {
	a.following.Lock()
	defer a.following.Unlock()
	a.stopped = true
}
