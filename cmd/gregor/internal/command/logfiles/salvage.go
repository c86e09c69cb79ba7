package logfiles

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

type salvager struct {
	terminal.Streams
	dryRun, yes bool
}

func salvageCommand(streams terminal.Streams) *cobra.Command {
	s := &salvager{Streams: streams}
	c := &cobra.Command{
		Use:        "salvage DIRECTORY",
		SuggestFor: []string{"repair", "recover"},
		Short:      "Give up the damaged records of a partition that does not open",
		Long: `For a partition that is too damaged to open, and that no other replica or backup has.
Stop the broker, and run this as its user on the partition's directory. It shows the
offsets that may be lost, and can be interrupted at any time.

The next start moves the damaged bytes to *.damaged files and keeps the other records.
gregor health then names the missing offsets, and how to accept their loss.`,
		Example: `  gregor log salvage /var/lib/gregor/orders-0 --dry-run
  gregor log salvage /var/lib/gregor/orders-0`,
		Args: usage.Args,
		RunE: func(_ *cobra.Command, args []string) error { return s.run(args[0]) },
	}
	c.Flags().BoolVar(&s.dryRun, "dry-run", false, "show what would change, and change nothing")
	c.Flags().BoolVarP(&s.yes, "yes", "y", false, "do not ask for confirmation on a terminal")
	return c
}

func (s *salvager) run(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	lock, err := lockDataDir(filepath.Dir(path), "name a partition's directory inside one of log.dirs")
	if err != nil {
		return err
	}
	defer lock.Close()
	salvage, err := logdir.PlanSalvage(vfs.OS(), path)
	if err != nil {
		return err
	}
	if salvage == nil {
		return s.say("Nothing to change: the log is intact up to its recovery point, and a start checks the rest.\n" +
			"Start the broker, and run gregor health.")
	}
	if err := terminal.WritePage(s.Out, func(p *terminal.Page) { showDamage(p, salvage.Damage()) }); err != nil {
		return err
	}
	if s.dryRun {
		return s.say("Dry run: nothing was changed.")
	}
	if s.InIsTerminal && !s.yes {
		if err := s.Confirm("Give up the damaged records of " + filepath.Base(path) + "?"); err != nil {
			return err
		}
	}
	if err := salvage.Apply(); err != nil {
		return fmt.Errorf("%w; no record was changed, and you can run this command again", err)
	}
	return s.say("Start the broker. gregor health then names the missing offsets, and how to accept their loss.")
}

func (s *salvager) say(text string) error {
	_, err := fmt.Fprintln(s.Out, text)
	return err
}

func showDamage(p *terminal.Page, damage []log.Loss) {
	p.Row("OFFSETS-AT-RISK", "DAMAGE")
	for _, d := range damage {
		offsets := "none"
		if d.From < d.To {
			offsets = fmt.Sprintf("%d to %d", d.From, d.To-1)
		}
		p.Row(offsets, d.Reason)
	}
	p.Linef("")
	p.Linef("The next start keeps the intact batches that it finds among these, and moves the rest to *.damaged files.")
}
