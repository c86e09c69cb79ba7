package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

// Command returns "gregor backup".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "backup",
		Short: "Show, check and restore the backup in the bucket (gregor only)",
		Example: `  gregor backup status
  gregor backup verify`,
	}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, statusCommand(s), verifyCommand(s))
}

// FormatMoment returns a time in a form that --at takes.
func FormatMoment(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.000Z")
}

func verifyCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "verify",
		Short: "Check that the bucket has every object of the newest moment",
		Long: `Has a broker read the backup's metadata, and look for objects that are missing,
too short or archived. It downloads no records; gregor backup restore --read-only does.
The exit code is 1 if there is a fault. It needs ALTER on the cluster.`,
		Example: `  gregor backup verify
  gregor backup verify --at '6 hours ago'`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	task := Task{Session: s, Question: protocol.VerifyBackup, Label: "Verifying"}
	c.Flags().Var(MomentFlag{At: &task.At}, "at", "check the last moment up to this time instead")
	c.RunE = question.Run(s, func(context.Context, []string) error {
		ctx, stop := s.UntilInterrupted()
		defer stop()
		var v *protocol.BackupVerdict
		err := task.Run(ctx, func(r *protocol.BackupResult) error {
			v = r.Verdict
			return nil
		})
		if err != nil {
			return err
		}
		return printVerdict(s, v)
	})
	return c
}

func printVerdict(s *admin.Session, v *protocol.BackupVerdict) error {
	err := s.Print(v, func(p *terminal.Page) {
		p.Linef("The moment %s has the records of %s in %s.", FormatMoment(v.Moment),
			terminal.Count(v.Partitions, "partition"), terminal.Count(v.Objects, "object"))
		for _, fault := range v.Faults {
			p.Linef("fault: %s", fault)
		}
		if v.FaultCount == 0 {
			p.Linef("No object is missing, too short or archived.")
		}
	})
	if v.FaultCount > 0 {
		return fmt.Errorf("the backup has %s", terminal.Count(v.FaultCount, "fault"))
	}
	return err
}
