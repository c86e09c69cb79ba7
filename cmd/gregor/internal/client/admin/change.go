package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/admin/consequence"
)

// Change is a change that has been checked but not yet made.
type Change struct {
	// Plan is the list of what changes, for JSON, and Show prints it as text.
	Plan any
	Show func(*terminal.Page)
	// Drift, if set, is the list of differences that the change leaves, for JSON.
	Drift any
	// Time is what a time or an age was understood as, if there was one. Like Warnings, it goes to standard error.
	Time     time.Time
	Warnings []string // whole sentences
	// Consequences are what makes the change dangerous. They are warnings too, for a terminal and a script alike.
	Consequences []consequence.Consequence
	// Recheck, if set, runs after the user has answered Question, because the cluster may have changed meanwhile.
	Recheck func(context.Context) error
	// Question is asked on a terminal. It is empty for a change that destroys nothing.
	Question string
	Apply    func(context.Context) error
	// Long means that Apply limits each of its requests itself. Its context then ends at Ctrl-C, not after --timeout.
	Long bool
	// Done is printed after Apply has succeeded.
	Done string
}

// AddDryRunFlag adds --dry-run to a command that calls Execute.
func (s *Session) AddDryRunFlag(c *cobra.Command) {
	c.Flags().BoolVar(&s.dryRun, "dry-run", false, "show what would change, and change nothing")
}

// DryRun has the effect of --dry-run.
func (s *Session) DryRun() { s.dryRun = true }

// IsDryRun reports whether the command is to change nothing.
func (s *Session) IsDryRun() bool { return s.dryRun }

// Destructive adds --dry-run and --yes to a command that calls Execute with a question, and returns the command.
func (s *Session) Destructive(c *cobra.Command) *cobra.Command {
	s.AddDryRunFlag(c)
	c.Flags().BoolVarP(&s.yes, "yes", "y", false, "do not ask for confirmation on a terminal")
	return c
}

// Execute makes a change and reports it. If standard input is a terminal, it shows the plan and asks first.
func (s *Session) Execute(ctx context.Context, change Change) error {
	ask := change.Question != "" && s.Previews() && !s.dryRun
	if change.Question != "" {
		s.AnnounceCluster(ask)
	}
	s.printNotes(change)
	if ask {
		if err := s.confirm(ctx, change); err != nil {
			return err
		}
	}
	outcome := "Dry run: nothing was changed."
	if !s.dryRun {
		if err := s.apply(ctx, change); err != nil {
			return err
		}
		outcome = change.Done
	}
	result := struct {
		DryRun  bool `json:"dry_run"`
		Changes any  `json:"changes"`
		Drift   any  `json:"drift,omitempty"`
	}{s.dryRun, change.Plan, change.Drift}
	return s.Print(result, func(p *terminal.Page) {
		if !ask {
			change.Show(p)
		}
		p.Linef("%s", outcome)
	})
}

// Previews reports whether the user sees a change with a question before it is made.
func (s *Session) Previews() bool { return s.dryRun || s.InIsTerminal && !s.yes }

func (s *Session) printNotes(change Change) {
	if t := change.Time; !t.IsZero() {
		fmt.Fprintf(s.Err, "Time: %s\n", t.Local().Format("2006-01-02 15:04:05 -07:00"))
	}
	s.WarnAll(change.Warnings)
	for _, c := range change.Consequences {
		s.Warnf("%s", c.Text)
	}
}

func (s *Session) confirm(ctx context.Context, change Change) error {
	if err := terminal.WritePage(s.Err, change.Show); err != nil {
		return err
	}
	if err := s.Confirm(change.Question); err != nil || change.Recheck == nil {
		return err
	}
	ctx, cancel := s.RenewTimeout(ctx)
	defer cancel()
	return change.Recheck(ctx)
}

// AnnounceCluster says which cluster a destructive change is for: before a question, and whenever a profile or a
// variable has chosen it.
func (s *Session) AnnounceCluster(asking bool) {
	if s.Client == nil { // the command works on files
		return
	}
	if target, err := s.Connection.Target(); err == nil && (asking || target.Origin != "") {
		fmt.Fprintln(s.Err, "Cluster: "+terminal.Escape(target.String()))
	}
}

func (s *Session) apply(ctx context.Context, change Change) error {
	if change.Long {
		ctx, stop := s.UntilInterrupted()
		defer stop()
		return s.Connection.Change(ctx, change.Apply)
	}
	ctx, cancel := s.RenewTimeout(ctx)
	defer cancel()
	return s.Connection.Change(ctx, change.Apply)
}

const nothingToChange = "Nothing to change."

// NothingToChange is the Change for a cluster that already is as the user asked.
func NothingToChange() Change {
	return Change{
		Plan:  []any{},
		Show:  func(*terminal.Page) {},
		Apply: func(context.Context) error { return nil },
		Done:  nothingToChange,
	}
}

// WarnAll prints whole sentences in the form of other warnings.
func (s *Session) WarnAll(sentences []string) {
	for _, sentence := range sentences {
		first, rest, _ := strings.Cut(strings.TrimSuffix(sentence, "."), " ")
		s.Warnf("%s %s", strings.ToLower(first), rest)
	}
}

// Consequences returns Change.Consequences for an operation.
func Consequences(operation consequence.Operation) []consequence.Consequence {
	return []consequence.Consequence{consequence.Of(operation)}
}
