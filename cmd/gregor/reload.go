package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config"
)

// reloadOptions are the flags of reload.
type reloadOptions struct {
	dir     string
	pid     int
	timeout time.Duration
	format  terminal.Format
}

func reloadCommand(s streams) *cobra.Command {
	var o reloadOptions
	c := &cobra.Command{
		Use:   "reload",
		Short: "Have a running broker read its settings again",
		Long: `Asks a broker on this machine to read its configuration file again, as SIGHUP does, and prints what changed.
If the file has an error, no setting changes and the exit code is 1. It is also 1 if a changed key store or
other secret cannot be used. Run it as the broker's user or as root.

Flags, environment variables and dynamic settings still override the file.`,
		Example: "  gregor config reload --data-dir /var/lib/gregor",
		Args:    cobra.NoArgs,
		PreRunE: func(c *cobra.Command, _ []string) error { return o.findBrokerInContainer(c, s.environ) },
		RunE:    func(*cobra.Command, []string) error { return o.reload(s) },
	}
	c.Flags().StringVarP(&o.dir, "data-dir", "d", "./gregor-data",
		"data directory of the broker, or its log.dirs separated by commas")
	c.Flags().IntVar(&o.pid, "pid", 0, "process ID of the broker, instead of --data-dir")
	usage.DurationVar(c.Flags(), &o.timeout, "timeout", 10*time.Second, "how long to wait for the result")
	c.MarkFlagsMutuallyExclusive("data-dir", "pid")
	o.format.AddFlag(c)
	return c
}

func (o *reloadOptions) reload(s streams) error {
	if runtime.GOOS == "windows" {
		return errors.New("a broker on Windows cannot read its file again; restart it, or use gregor config set")
	}
	if o.timeout <= 0 {
		return fmt.Errorf("--timeout %v: must be positive, such as 30s", o.timeout)
	}
	pid, err := o.process()
	if err != nil {
		return err
	}
	result, err := serve.RequestReload(pid, o.timeout)
	switch {
	case err == nil || hasChanges(result):
		return errors.Join(err, o.format.Print(s.out, result, func(p *terminal.Page) { printReload(p, result) }))
	case !errors.Is(err, serve.ErrNoReloadSocket):
		return err
	case o.pid != 0:
		return fmt.Errorf("--pid %d is not a running `gregor serve`; check the ID, or use --data-dir", pid)
	case pid == 1: // the ID is from another namespace, and here it belongs to init
		return fmt.Errorf("the broker that uses %s runs in a container; run gregor config reload in that container",
			o.dir)
	}
	// Programs that embed the broker know only the signal.
	if err := hangUp(pid); err != nil {
		return fmt.Errorf("asking process %d, which uses %s: %w", pid, o.dir, err)
	}
	_, err = fmt.Fprintf(s.err, "sent SIGHUP to process %d, which cannot report the result; see its log\n", pid)
	return err
}

func (o *reloadOptions) process() (int, error) {
	if o.pid != 0 {
		return o.pid, nil
	}
	pid, err := processOfAny(o.dir)
	if errors.Is(err, fs.ErrPermission) {
		return 0, fmt.Errorf("%w; run the command as the broker's user or root", err)
	}
	return pid, err
}

func hasChanges(r serve.ReloadResult) bool {
	return len(r.Applied)+len(r.NeedRestart)+len(r.Overridden) > 0
}

func printReload(p *terminal.Page, r serve.ReloadResult) {
	if hasChanges(r) {
		p.Row("SETTING", "OLD", "NEW", "RESULT")
	} else {
		p.Linef("no settings changed")
	}
	for _, c := range r.Applied {
		p.Row(c.Key, c.Old, c.New, "applied")
	}
	for _, c := range r.NeedRestart {
		p.Row(c.Key, c.Old, c.New, "needs a restart")
	}
	for _, c := range r.Overridden {
		p.Row(c.Key, c.Old, c.New, "overridden")
	}
	for _, c := range r.Overridden {
		p.Linef("%s is overridden by a dynamic setting; to use the file's value, run: %s",
			c.Key, strings.Join(c.Fixes, " && "))
	}
	for _, key := range r.NoEffect {
		p.Linef("no effect: %s (%s)", key, config.WithoutEffect(key))
	}
}

// processOfAny finds the broker that uses one of a list of directories. The others may be offline or not created yet.
func processOfAny(dirs string) (int, error) {
	pid, err := broker.ProcessOf(dirs)
	if err == nil || !strings.Contains(dirs, ",") {
		return pid, err
	}
	var errs []error
	for dir := range strings.SplitSeq(dirs, ",") {
		if dir = strings.TrimSpace(dir); dir == "" {
			continue
		}
		pid, err := broker.ProcessOf(dir)
		if err == nil {
			return pid, nil
		}
		errs = append(errs, err)
	}
	return 0, cmp.Or(errors.Join(errs...), err)
}
