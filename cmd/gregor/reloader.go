package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/internal/config"
	"gregor/internal/problem/advice"
)

// reloader reloads the settings of the broker in this process, for SIGHUP and for `gregor config reload`.
type reloader struct {
	broker  *broker.Broker
	read    func() ([]config.Layer, error)
	logger  *slog.Logger
	advice  *suggestions
	started chan struct{} // closed once the broker runs

	mu      sync.Mutex        // held for a whole reload, so that an older file never replaces a newer one
	current map[string]string // the settings in force, as the user wrote them
}

// listen answers `gregor config reload` and health checks until stop is called. A reload waits for the start.
func (r *reloader) listen() (stop func()) {
	server, err := serve.ListenForReloads(func(ctx context.Context) (serve.ReloadResult, error) {
		select {
		case <-r.started:
			return r.reload(ctx, "gregor config reload")
		case <-ctx.Done():
			return serve.ReloadResult{}, errors.New("the broker has stopped; its log says why")
		}
	}, r.broker.NotReady)
	if err != nil {
		if runtime.GOOS != "windows" { // it has neither, and the command says so
			r.logger.Warn("gregor config reload will not be able to report results; SIGHUP still works", "error", err)
		}
		return func() {}
	}
	return server.Close
}

func (r *reloader) onSignal() {
	_, _ = r.reload(context.Background(), "SIGHUP") // the log has the result
}

func (r *reloader) reload(ctx context.Context, trigger string) (serve.ReloadResult, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	layers, err := r.read()
	var keys broker.Reloaded
	if err == nil {
		keys, err = r.broker.Reload(ctx, layers...)
	}
	if errors.Is(err, broker.ErrSecretRejected) {
		r.logger.Error(trigger+": a file was rejected", "error", err)
	} else if err != nil {
		r.logger.Error(trigger+": the settings cannot be used, nothing changes", "error", err)
		return serve.ReloadResult{}, fmt.Errorf("%w\nthe broker keeps its previous settings", err)
	}
	r.logger.Info(trigger+": settings read again", "in force", strings.Join(keys.Applied, " "),
		"need a restart", strings.Join(keys.Restart, " "), "without effect", strings.Join(keys.Unknown, " "))

	next := config.Merge(layers...)
	result := serve.ReloadResult{
		Applied:     changedValues(keys.Applied, r.current, next),
		NeedRestart: changedValues(keys.Restart, r.current, next),
		NoEffect:    append([]string{}, keys.Unknown...),
	}
	fixes := unsetCommands(keys.Overridden)
	overridden := slices.Sorted(maps.Keys(fixes))
	for _, c := range changedValues(overridden, r.current, next) {
		r.logger.Warn(trigger+": a dynamic setting overrides the new value", // the logger adds the flags itself
			"key", c.Key, "fix", advice.Join(fixes[c.Key], " && "))
		var commands []string
		for _, fix := range fixes[c.Key] {
			commands = append(commands, fix.Text().With(r.advice.flags()))
		}
		result.Overridden = append(result.Overridden, serve.Overridden{ReloadedSetting: c, Fixes: commands})
	}
	for _, key := range slices.Concat(keys.Applied, overridden) {
		delete(r.current, key)
		if value, ok := next[key]; ok {
			r.current[key] = value
		}
	}
	return result, err
}

// unsetCommands returns, for each overridden key, the commands that remove the dynamic settings in its way.
func unsetCommands(overrides []broker.Override) map[string][]advice.Line {
	commands := map[string][]advice.Line{}
	for _, o := range overrides {
		args := []any{"--unset", o.By}
		if o.Broker >= 0 {
			args = append(args, "--broker", o.Broker)
		}
		commands[o.Key] = append(commands[o.Key], advice.Command("config set", args...))
	}
	return commands
}

func changedValues(keys []string, old, next map[string]string) []serve.ReloadedSetting {
	changes := make([]serve.ReloadedSetting, len(keys))
	for i, key := range keys {
		changes[i] = serve.ReloadedSetting{Key: key, Old: visibleValue(old, key), New: visibleValue(next, key)}
	}
	return changes
}

func visibleValue(settings map[string]string, key string) *string {
	value, ok := settings[key]
	if !ok {
		return nil
	}
	if config.IsSecret(key) {
		value = "[hidden]"
	}
	return &value
}
