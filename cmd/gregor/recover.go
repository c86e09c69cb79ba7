package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// recoverCommand returns "gregor cluster recover". Unlike its siblings, it takes a broker's settings and no connection.
func recoverCommand(s streams) *cobra.Command {
	var dryRun, yes bool
	settings := &brokerSettings{streams: s}
	c := &cobra.Command{
		Use:   "recover",
		Short: "Restart a cluster from one node after its majority is lost",
		Long: `Makes a stopped node the only voter of a cluster that has lost most of its
nodes for good. The other nodes then join it again, with or without their data.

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
		t, errDryRun := s.terminal(), errors.New("dry run")
		err = tools.Recover(c.Context(), s.out, func() error {
			switch {
			case dryRun:
				return errDryRun
			case yes:
				return nil
			case t.InIsTerminal:
				return t.Confirm("Recover the cluster from this node?")
			}
			return errors.New("nothing was changed; add --yes to accept these losses")
		})
		if errors.Is(err, errDryRun) {
			_, err = fmt.Fprintln(s.out, "Dry run: nothing was changed.")
		}
		return err
	}
	settings.AddFlags(c)
	c.Flag("zookeeper").Hidden = true
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show this node's last entry and what may be lost, and change nothing")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}
