package target

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/compat/internal/unitfilter"
)

// secondDir is the name of the second log directory of a broker of WithTwoDirs.
const secondDir = "data2"

// JVM reports whether the brokers run on a JVM, which is slow until it has compiled the code in use.
func (k *Kind) JVM() bool { return k.formatVoter != nil }

// With returns the kind with further key=value settings.
func (k *Kind) With(set ...string) *Kind {
	return k.withSettings(func(string, string) []string { return set })
}

// WithTwoDirs returns the kind with two log directories on the same file system.
func (k *Kind) WithTwoDirs() *Kind {
	return k.withSettings(func(dir, _ string) []string {
		return []string{"log.dirs=" + strings.Join((&Broker{Dir: dir}).LogDirs(), ",")}
	})
}

// WithHTTP returns the kind with gregor's HTTP API and its schema registry, for one broker at a time, and their URLs.
func (k *Kind) WithHTTP() (_ *Kind, console, registry string, err error) {
	if console, err = freeAddr(); err != nil {
		return nil, "", "", err
	}
	registry = nextPort(console)
	return k.With("gregor.http.listener="+console, "gregor.registry.listener="+registry),
		"http://" + console, "http://" + registry, nil
}

// LogDirs returns the log directories of a broker of WithTwoDirs. Other brokers have only the first.
func (b *Broker) LogDirs() []string {
	return []string{filepath.Join(b.Dir, "data"), filepath.Join(b.Dir, secondDir)}
}

// WithFileLimit returns the kind with a soft and hard limit of open files.
func (k *Kind) WithFileLimit(files int) *Kind {
	limited := *k
	limited.command = func(dir, addr string) *exec.Cmd {
		args := []string{"-c", `ulimit -n "$0" && exec "$@"`, strconv.Itoa(files)}
		return exec.Command("sh", append(args, k.command(dir, addr).Args...)...)
	}
	return &limited
}

// WithFilter returns the kind whose processes run under a filter of system calls.
func (k *Kind) WithFilter(filter unitfilter.Filter) *Kind {
	filtered := *k
	filtered.filter = filter
	return &filtered
}

func (k *Kind) start(cmd *exec.Cmd) error {
	if k.filter == nil {
		return cmd.Start()
	}
	return k.filter.Do(cmd.Start)
}

// withSettings returns the kind with settings that depend on a broker's directory and address.
func (k *Kind) withSettings(settings func(dir, addr string) []string) *Kind {
	changed := *k
	if k.JVM() {
		changed.formatVoter = func(ctx context.Context, dir, addr, clusterID string, more []string) error {
			return k.formatVoter(ctx, dir, addr, clusterID, slices.Concat(settings(dir, addr), more))
		}
		changed.prepare = func(ctx context.Context, dir, addr string, pausable bool) error {
			return changed.formatVoter(ctx, dir, addr, newClusterID(), pauseSettings(pausable))
		}
		return &changed
	}
	flags := map[string]string{"log.dirs": "--data-dir", "listeners": "--listen"}
	changed.command = func(dir, addr string) *exec.Cmd {
		cmd := k.command(dir, addr)
		for _, kv := range settings(dir, addr) {
			key, _, _ := strings.Cut(kv, "=")
			if at := slices.Index(cmd.Args, flags[key]); at >= 0 { // the flag would win over the setting
				cmd.Args = slices.Delete(cmd.Args, at, at+2)
			}
			cmd.Args = append(cmd.Args, "--set", kv)
		}
		return cmd
	}
	return &changed
}

// pauseSettings keep Kafka's controller from taking a paused broker for a dead one.
func pauseSettings(pausable bool) []string {
	if !pausable {
		return nil
	}
	return []string{"broker.session.timeout.ms=86400000"}
}
