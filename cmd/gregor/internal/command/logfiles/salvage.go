package logfiles

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const olderValues = "In a compacted topic, a key whose newest record or tombstone is lost can get an older value back."

type salvager struct {
	terminal.Streams
	dryRun, yes, acceptLoss, force bool
	logStart                       int64
}

func salvageCommand(streams terminal.Streams) *cobra.Command {
	s := &salvager{Streams: streams}
	c := &cobra.Command{
		Use:        "salvage DIRECTORY",
		SuggestFor: []string{"repair", "recover"},
		Short:      "Give up the damaged or missing records of a partition",
		Long: `For damage of which no other replica or backup has an intact copy.
Stop the broker, and run this as its user on the partition's directory. It shows the
offsets that may be lost, and can be interrupted at any time.

The next start moves the damaged bytes to *.damaged files and keeps the other records.
gregor health then names the missing offsets.

--accept-loss gives up the offsets that gregor health has named, for one partition or
a whole log directory. It refuses if a transaction may have ended among them.

--log-start corrects a log start that hides records which nobody has trimmed, and
puts back the segments that a start has set aside below it.`,
		Example: `  gregor data log salvage /var/lib/gregor/orders-0 --dry-run
  gregor data log salvage /var/lib/gregor/orders-0
  gregor data log salvage /var/lib/gregor/orders-0 --accept-loss`,
		Args: usage.Args,
		RunE: s.run,
	}
	c.Flags().BoolVar(&s.dryRun, "dry-run", false, "show what would change, and change nothing")
	c.Flags().BoolVarP(&s.yes, "yes", "y", false, "do not ask for confirmation on a terminal")
	c.Flags().BoolVar(&s.acceptLoss, "accept-loss", false, "give up the offsets that are reported as missing")
	c.Flags().BoolVar(&s.force, "force", false, "accept the loss even if aborted records may then count as committed")
	c.Flags().Int64Var(&s.logStart, "log-start", 0, "lower the log start to this `OFFSET`")
	c.MarkFlagsMutuallyExclusive("accept-loss", "log-start")
	return c
}

func (s *salvager) run(c *cobra.Command, args []string) error {
	path, err := filepath.Abs(args[0])
	if err != nil {
		return err
	}
	if s.acceptLoss {
		return s.accept(path)
	}
	if s.force {
		return errors.New("--force is only for --accept-loss; to skip the question, use --yes")
	}
	lock, err := lockDataDir(filepath.Dir(path), "name a partition's directory inside one of log.dirs")
	if err != nil {
		return err
	}
	defer lock.Close()
	if c.Flags().Changed("log-start") {
		return s.lowerStart(path)
	}
	return s.salvage(path)
}

func (s *salvager) lowerStart(path string) error {
	lower, err := logdir.PlanLowerStart(vfs.OS(), path, s.logStart)
	if err != nil {
		return err
	}
	if err := s.say(fmt.Sprintf("%s will start at offset %d.", filepath.Base(path), s.logStart)); err != nil {
		return err
	}
	return s.apply("Serve the records from there on, even if they were trimmed?", "Start the broker.", lower)
}

func (s *salvager) salvage(path string) error {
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
	return s.apply("Give up the damaged records of "+filepath.Base(path)+"?",
		"Start the broker. gregor health then names the missing offsets, and how to accept their loss.", salvage.Apply)
}

func (s *salvager) apply(question, done string, change func() error) error {
	if s.dryRun {
		return s.say("Dry run: nothing was changed.")
	}
	if s.InIsTerminal && !s.yes {
		if err := s.Confirm(question); err != nil {
			return err
		}
	}
	if err := change(); err != nil {
		return fmt.Errorf("%w; no record was changed, and you can run this command again", err)
	}
	return s.say(done)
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
	p.Linef("If a transaction was open at the damage, read_committed consumers then stop before it.")
	p.Linef(olderValues)
}
