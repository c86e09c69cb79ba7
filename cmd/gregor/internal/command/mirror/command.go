package mirror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
)

const pollInterval = 200 * time.Millisecond

// session is what the subcommands share.
type session struct {
	*admin.Session
	selection  mirrorapi.Selection
	sourceFile string
	warned     map[string]bool
}

// Command returns "gregor mirror".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "mirror",
		SuggestFor: []string{"migrate", "link", "shadow", "replicate"},
		Short:      "Copy topics from any Kafka with the same offsets (gregor only)",
		Long: `A link copies topics from another cluster, its source, with the same offsets.
Use it to move to gregor, or to keep a standby cluster. -b, -F and --profile
name the gregor that holds the copy, and --source names the source.`,
	}
	s := &session{Session: admin.NewSession(c, streams), warned: map[string]bool{}}
	return usage.Parent(c, s.createCommand(), s.listCommand(), s.describeCommand(), s.statusCommand(),
		s.verifyCommand(), s.promoteCommand(), s.failoverCommand(), s.pauseCommand(), s.resumeCommand(),
		s.updateCommand(), s.copyBackCommand(), s.deleteCommand())
}

// onTopics completes a command whose arguments are topics of a link.
func (s *session) onTopics(c *cobra.Command, run func(context.Context) error) *cobra.Command {
	c.Args, c.ValidArgsFunction = usage.Args, cobra.NoFileCompletions
	c.Flags().Func("link", "the `NAME` of the link, if there are several", func(name string) error {
		if s.selection.Link = name; name == "" {
			return errors.New("must be the name of a link")
		}
		return nil
	})
	c.RunE = question.Run(s.Session, func(ctx context.Context, topics []string) error {
		s.selection.Topics = admin.Unique(topics)
		return run(ctx)
	})
	return c
}

func (s *session) addSourceFlag(c *cobra.Command) {
	c.Flags().StringVar(&s.sourceFile, "source", "", "the source's client.properties `FILE`, with bootstrap.servers")
}

// runPlan is question.Run for a command that has the broker check the source. Unless the user has set --timeout, it waits
// for as long as the broker may, because only the broker can tell which request the source has not answered.
func (s *session) runPlan(run func(context.Context) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		timeout := 2 * time.Minute
		if c.Flags().Changed("timeout") {
			timeout = s.Connection.Timeout
		}
		s.ClientOptions = append(question.ClientOptions(), connect.RequestTimeout(timeout))
		return s.Run(func(ctx context.Context, _ []string) error {
			s.Connection.Timeout = timeout
			return run(context.WithoutCancel(ctx))
		})(c, args)
	}
}

// ask puts one question to the cluster, within --timeout.
func ask[Answer any](ctx context.Context, s *session, name string, parameters any) (answer Answer, err error) {
	send := func(ctx context.Context) error {
		ctx, cancel := s.Connection.WithTimeout(ctx)
		defer cancel()
		_, err := question.Ask(ctx, s.Session, protocol.Question[any, Answer](name), parameters, &answer)
		if errors.Is(err, question.ErrNotGregor) {
			err = fmt.Errorf("%w; -b must name the gregor that holds the copy, not the source", err)
		}
		return err
	}
	if name == mirrorapi.Status {
		err = send(ctx)
	} else {
		err = s.Connection.Change(ctx, send)
	}
	return answer, err
}

// selectedLink returns the status of the one link that the user means, with the selected topics.
func (s *session) selectedLink(ctx context.Context, withPartitions bool) (mirrorapi.Link, error) {
	return s.linkStatus(ctx, mirrorapi.StatusRequest{Partitions: withPartitions})
}

// linkStatus is selectedLink with all options of the request.
func (s *session) linkStatus(ctx context.Context, request mirrorapi.StatusRequest) (mirrorapi.Link, error) {
	request.Selection = s.selection
	report, err := ask[mirrorapi.Report](ctx, s, mirrorapi.Status, request)
	switch {
	case err != nil:
		return mirrorapi.Link{}, err
	case len(report.Links) == 0:
		return mirrorapi.Link{}, errors.New("this cluster has no link; gregor mirror create --help says how to make one")
	case len(report.Links) == 1:
		s.selection.Link = report.Links[0].Name
		return report.Links[0], nil
	}
	var names []string
	for _, l := range report.Links {
		names = append(names, l.Name)
	}
	return mirrorapi.Link{}, fmt.Errorf("there are several links (%s); choose one with --link", strings.Join(names, ", "))
}

// warnAll prints the warnings that this command has not printed yet.
func (s *session) warnAll(warnings []string) { s.adviseAll(warnings, nil) }

// adviseAll is warnAll for the warnings of a broker, which may have commands.
func (s *session) adviseAll(warnings []string, commands advice.Texts) {
	for _, warning := range warnings {
		if !s.warned[warning] {
			s.warned[warning] = true
			s.Warnf("%s", commands.For(warning))
		}
	}
}

// skipNotices keeps the command from printing a link's notices, which stay true for as long as it exists. Only
// describe, and the commands that end the copy, repeat them.
func (s *session) skipNotices(l mirrorapi.Link) {
	for _, notice := range l.Notices {
		s.warned[notice] = true
	}
}

// errGaveUp marks the end of a wait by its limit or by Ctrl-C.
var errGaveUp = errors.New("stopped waiting")

// await repeats step until it names no obstacle, also through a restart or a change of the controller. It never cancels
// a step, so that the caller knows the outcome of the last one.
func await(ctx context.Context, limit time.Duration, step func(context.Context) (obstacle string, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		obstacle, err := step(context.WithoutCancel(ctx))
		if code, refused := errors.AsType[*kerr.Error](err); refused && !code.Retriable || errors.As(err, new(failure)) {
			return err
		}
		if err != nil {
			obstacle = err.Error()
		}
		if obstacle == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", errGaveUp, terminal.Escape(obstacle))
		case <-time.After(pollInterval):
		}
	}
}
