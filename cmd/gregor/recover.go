package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/restore"
	"gregor/internal/config"
)

// recoverCommand returns "gregor cluster recover". Unlike its siblings, it takes a broker's settings and no connection.
func recoverCommand(s streams) *cobra.Command {
	var consent recoveryConsent
	settings := &brokerSettings{streams: s}
	c := &cobra.Command{
		Use:   "recover",
		Short: "Restart a cluster from one node after its majority is lost",
		Long: `Makes a stopped node the only voter of a cluster that has lost most of its
nodes for good. The other nodes then join it again, with or without their data.

With a continuous backup, gregor backup restore may keep more. Give this command
the node's settings, and it begins by comparing the node with the bucket.

Changes that had not reached this node are lost. Stop all nodes, run the command
with --dry-run on each one that still has its data, and recover the one whose
last entry has the highest term and, among those, the highest index.

If the lost nodes can come back with their data, start them instead.`,
		Example: `  gregor cluster recover --data-dir /var/lib/gregor --dry-run
  gregor cluster recover --config /etc/gregor/server.properties`,
		Args: cobra.NoArgs,
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		for _, name := range []string{"bootstrap-server", "command-config", "format", "zookeeper"} {
			if c.Flags().Changed(name) {
				return fmt.Errorf("--%s does not apply: recover works on the files of a stopped node; "+
					"run it on that machine with --data-dir or --config", name)
			}
		}
		tools, err := settings.Tools()
		if err != nil {
			return err
		}
		return consent.run(s, "Recover the cluster from this node?", func(confirm func() error) error {
			return tools.Recover(c.Context(), s.out, confirm)
		})
	}
	settings.AddFlags(c)
	c.Flag("zookeeper").Hidden = true
	consent.addFlags(c, "show this node's last entry and what may be lost, and change nothing")
	return c
}

func restoreCommand(s streams) *cobra.Command {
	var consent recoveryConsent
	settings := &brokerSettings{streams: s}
	c := restore.Command(s.terminal(), func(ctx context.Context, given config.Layer, o broker.RestoreOptions) error {
		tools, err := settings.Tools()
		if err != nil {
			return err
		}
		tools.Layers = append([]config.Layer{given}, tools.Layers...)
		warnOfAnonymousVolume(s, tools.Layers)
		dirs := dataDirs(tools.Layers)
		adoptOwnerOfBackup(tools, dirs)
		question := "Take over the bucket and restore this?"
		if o.ReadOnly {
			question = "Restore this for a drill?"
		}
		return consent.run(s, question, func(confirm func() error) error {
			return tools.Restore(ctx, o, s.out, confirm)
		})
	})
	settings.AddFlags(c)
	c.Flag("zookeeper").Hidden = true
	consent.addFlags(c, "show what would be restored, and change nothing")
	f := c.Flags()
	f.StringArrayVar(&settings.cluster, "cluster", nil, "HOST:PORT,HOST:PORT,HOST:PORT of the nodes of the new cluster")
	f.StringArrayVarP(&settings.listen, "listen", "l", nil, "this node's PORT, if several nodes run on this machine")
	return c
}

// recoveryConsent has the flags that decide whether a recovery or a restore goes on after it has listed its losses.
type recoveryConsent struct{ dryRun, yes bool }

func (r *recoveryConsent) addFlags(c *cobra.Command, dryRunUsage string) {
	c.Flags().BoolVar(&r.dryRun, "dry-run", false, dryRunUsage)
	c.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask for confirmation")
}

func (r *recoveryConsent) run(s streams, question string, change func(confirm func() error) error) error {
	t, errDryRun := s.terminal(), errors.New("dry run")
	err := change(func() error {
		switch {
		case r.dryRun:
			return errDryRun
		case r.yes:
			return nil
		case t.InIsTerminal:
			return t.Confirm(question)
		}
		return errors.New("nothing was changed; add --yes to accept these losses")
	})
	if errors.Is(err, errDryRun) {
		_, err = fmt.Fprintln(s.out, "Dry run: nothing was changed.")
	}
	return err
}
