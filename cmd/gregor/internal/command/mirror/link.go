package mirror

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/inventory"
	"gregor/internal/limits/units"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

func (s *session) createCommand() *cobra.Command {
	return s.linkCommand(mirrorapi.Create, "Created", &cobra.Command{
		Use:   "create LINK",
		Short: "Start to copy topics from another cluster",
		Long: `Checks the login, the rights at the source, the names and the disk space, and
starts to copy. Topics that match later are added, and so are those that they
depend on, such as _schemas. A mirror topic can be read, but not written. It
needs ALTER on the cluster.

A PATTERN is a regular expression that must match the whole name.`,
		Example: `  gregor mirror create old --source old.properties --topics '.*' --groups '.*'
  gregor mirror create old --source old.properties --topics 'a|b' --dry-run`,
	})
}

func (s *session) updateCommand() *cobra.Command {
	return s.linkCommand(mirrorapi.Update, "Updated", &cobra.Command{
		Use:        "update LINK",
		SuggestFor: []string{"alter", "set"},
		Short:      "Change the login, the patterns or the rate of a link",
		Long: `Changes the options that you give, and keeps the others. Even without flags,
it also turns on the copying of all state that a new link copies by default.`,
		Example: `  gregor mirror update old --rate 50MiB
  gregor mirror update old --source new-password.properties`,
	})
}

// linkCommand completes create or update, which take the same flags.
func (s *session) linkCommand(name, done string, c *cobra.Command) *cobra.Command {
	var request mirrorapi.LinkRequest
	c.Args, c.ValidArgsFunction = usage.Args, cobra.NoFileCompletions
	f := c.Flags()
	s.addSourceFlag(c)
	f.Func("topics", "copy the topics that match this `PATTERN`", addPattern(&request.Topics))
	f.Func("exclude", "leave out the topics that match this `PATTERN`", addPattern(&request.Exclude))
	f.Func("groups", "copy the offsets of the groups that match this `PATTERN`", addPattern(&request.Groups))
	f.Func("rate", "the `BYTES` that each broker may copy in a second; 0 is no limit", func(text string) error {
		rate, err := units.ParseRate(text)
		request.Rate = &rate
		return err
	})
	acls := f.Bool("acls", false, "copy the ACLs of topics, groups and transactional ids")
	credentials := f.Bool("credentials", false, "copy the users of a gregor, with their credentials")
	f.Func("exclude-settings", "leave out the topic settings that match this `PATTERN`", addPattern(&request.ExcludeSettings))
	f.Func("include-settings", "copy the machine's topic settings that match this `PATTERN`", addPattern(&request.IncludeSettings))
	f.BoolVar(&request.Adopt, "adopt", false, "turn matching topics that exist here into mirrors")
	f.BoolVar(&request.IgnoreSpace, "ignore-space", false, "go ahead although the disks seem too small")
	s.AddDryRunFlag(c)
	c.PreRunE = func(_ *cobra.Command, args []string) (err error) {
		if request.Link = args[0]; f.Changed("acls") {
			request.ACLs = acls
		}
		if f.Changed("credentials") {
			request.Credentials = credentials
		}
		switch {
		case name == mirrorapi.Create && (s.sourceFile == "" || request.Topics == nil):
			return errors.New("a flag is missing; a link needs --source FILE and --topics PATTERN, where '.*' is every topic")
		case f.Changed("source"):
			request.Source, err = s.readSource(request.Link)
		}
		return err
	}
	c.RunE = s.runPlan(func(ctx context.Context) error {
		request.ValidateOnly, _ = f.GetBool("dry-run")
		if name == mirrorapi.Update {
			s.selection.Link = request.Link
			before, _ := s.selectedLink(ctx, false) // the update reports any error
			s.skipNotices(before)
		}
		plan, err := ask[mirrorapi.Plan](ctx, s, name, request)
		if errors.Is(err, context.DeadlineExceeded) {
			return advice.Errorf("no answer in %v; this cluster may be waiting for the source, so try a longer "+
				"--timeout (%s shows whether the change was made)",
				s.Connection.Timeout, advice.Command("mirror status"))
		} else if err != nil {
			return err
		}
		s.adviseAll(plan.Warnings, plan.Advice)
		if name == mirrorapi.Create && request.Groups == nil {
			s.warnOfNoGroups(request)
		}
		return s.Execute(ctx, admin.Change{
			Plan: plan, Show: func(p *terminal.Page) { printPlan(p, plan) },
			Apply: func(context.Context) error { return nil }, // the broker checks and changes in one request
			Done:  s.Advicef("%s link %s. %s shows its progress.", done, request.Link, advice.Command("mirror status")),
		})
	})
	return c
}

func (s *session) warnOfNoGroups(request mirrorapi.LinkRequest) {
	sentence := inventory.Of(inventory.Offsets, inventory.Promote).Sentence
	if request.ValidateOnly {
		s.Warnf("%s", sentence)
		return
	}
	s.Warnf("%s: %s", sentence, advice.Command("mirror update", request.Link, "--groups", ".*"))
}

// addPattern returns the parser of a flag whose repetitions are alternatives.
func addPattern(pattern **string) func(string) error {
	return func(text string) error {
		if _, err := regexp.Compile(text); err != nil {
			return fmt.Errorf("%w; use '.*' for every name, or one such as 'orders.*|payments'", err)
		}
		// MirrorMaker takes lists with commas, which would match nothing here.
		if strings.Contains(regexp.MustCompile(`\\.|\{[\d,]*\}|\[.*?\]`).ReplaceAllString(text, ""), ",") {
			return errors.New(`separate names with |, as in 'orders|payments'; a comma within a name is \,`)
		}
		if *pattern != nil {
			text = **pattern + "|" + text
		}
		*pattern = &text
		return nil
	}
}

func (s *session) readSource(link string) (*mirrorapi.Source, error) {
	options, err := s.Connection.Other("--source", s.sourceFile)
	if err != nil {
		return nil, err
	}
	target, _ := options.Target() // Other has returned its error
	source, err := target.Config.MirrorSource(target.Servers)
	if err != nil {
		return nil, fmt.Errorf("--source: %w", err)
	}
	if source.AWS != nil && source.AWS.SessionToken != "" {
		s.Warnf("the AWS keys are temporary; before they expire, put new ones into the file and run %s, "+
			`or let the brokers renew their own: set gregor.mirror.aws.credentials there, and awsBrokerCredentials="true" here`,
			advice.Command("mirror update", link, "--source", s.sourceFile))
	}
	own, err := s.Connection.Target()
	hasSecrets := source.Mechanism != "" || source.TLS["ssl.keystore.key"] != ""
	if hasSecrets && own.Config.TLS == nil && slices.ContainsFunc(own.Servers, isRemote) {
		s.Warnf("the source's secrets travel to %s without TLS", own)
	}
	return source, err
}

func isRemote(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host != "localhost" && !net.ParseIP(host).IsLoopback()
}

func printPlan(p *terminal.Page, plan mirrorapi.Plan) {
	if len(plan.Topics) > 0 {
		p.Row("TOPIC", "PARTITIONS", "SIZE", "COPY")
	}
	for _, t := range plan.Topics {
		size, how := "", "new"
		if t.Bytes >= 0 {
			size = humanize.IBytes(uint64(t.Bytes))
		}
		if t.Adopted {
			how = "adopted"
		}
		p.Row(t.Name, t.Partitions, size, how)
	}
}

func (s *session) deleteCommand() *cobra.Command {
	return s.Destructive(&cobra.Command{
		Use:        "delete LINK",
		SuggestFor: []string{"remove", "rm"},
		Short:      "Delete a link whose topics have been promoted",
		Long: `Deletes a link with its secrets, and keeps its topics. None of them may still be
a mirror. verify and copy-back need the link, so keep it while you may go back.`,
		Example:           "  gregor mirror delete old",
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s.Session, func(ctx context.Context, args []string) error {
			s.selection.Link = args[0]
			link, err := s.selectedLink(ctx, false)
			if err != nil {
				return err
			}
			return s.Execute(ctx, admin.Change{
				Plan: link, Show: func(p *terminal.Page) { printHeading(p, link) },
				Consequences: admin.Consequences(consequence.DeleteLink),
				Question:     "Delete the link?",
				Apply: func(ctx context.Context) error {
					result, err := ask[mirrorapi.Result](ctx, s, mirrorapi.Delete, s.selection)
					s.warnAll(result.Warnings)
					return err
				},
				Done: "Deleted the link. Its topics remain.",
			})
		}),
	})
}

func (s *session) pauseCommand() *cobra.Command {
	return s.onTopics(&cobra.Command{
		Use:     "pause [TOPIC...]",
		Short:   "Stop copying for a while",
		Long:    "Pauses the named topics, or the whole link. They stay mirrors.",
		Example: "  gregor mirror pause",
	}, s.setState(mirrorapi.Pause, "Paused"))
}

func (s *session) resumeCommand() *cobra.Command {
	return s.onTopics(&cobra.Command{
		Use:     "resume [TOPIC...]",
		Short:   "Go on copying after a pause or a failure",
		Long:    "Resumes the named topics, or the whole link. A failed topic is tried again.",
		Example: "  gregor mirror resume",
	}, s.setState(mirrorapi.Resume, "Resumed"))
}

func (s *session) setState(name, done string) func(context.Context) error {
	return func(ctx context.Context) error {
		result, err := ask[mirrorapi.Result](ctx, s, name, s.selection)
		if err != nil {
			return err
		}
		s.warnAll(result.Warnings)
		return s.Print(result, func(p *terminal.Page) {
			p.Linef("%s %s of link %s.", done, terminal.Count(len(result.Topics), "topic"), result.Link)
		})
	}
}
