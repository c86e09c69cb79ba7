package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
)

// Session holds the flags of a command and, while the command runs, its client.
type Session struct {
	terminal.Streams
	Connection connect.Options
	Format     terminal.Format
	// ClientOptions are added to those that the flags give.
	ClientOptions []kgo.Opt

	// ConnectionFlags repeats the user's -b, -F and --profile, for the commands that this one suggests.
	ConnectionFlags string

	Client *kgo.Client
	Admin  *kadm.Client

	dryRun, yes bool
	command     context.Context // without the --timeout
}

// NewSession adds the connection flags and --format to c and its subcommands.
func NewSession(c *cobra.Command, streams terminal.Streams) *Session {
	s := &Session{Streams: streams}
	s.Connection.AddFlags(c)
	s.Format.AddFlag(c)
	return s
}

// Run returns a RunE function that connects and calls run. The context ends after --timeout.
func (s *Session) Run(run func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		s.ConnectionFlags = connect.GivenFlags(c)
		client, err := s.Connection.Client(c.Context(), s.ClientOptions...)
		if err != nil {
			return err
		}
		defer client.Close()
		s.Client, s.Admin, s.command = client, kadm.NewClient(client), c.Context()
		s.Admin.SetTimeoutMillis(int32(min(s.Connection.Timeout.Milliseconds(), math.MaxInt32)))
		ctx, cancel := s.RenewTimeout(c.Context())
		defer cancel()
		return s.Connection.Explain(run(ctx, args))
	}
}

// RenewTimeout returns a context with the whole --timeout, for work that follows a wait.
func (s *Session) RenewTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return s.Connection.WithTimeout(context.WithoutCancel(ctx))
}

// UntilInterrupted returns a context for work that may take hours. It has no deadline, and ends at Ctrl-C.
func (s *Session) UntilInterrupted() (context.Context, context.CancelFunc) {
	return terminal.OnInterrupt(s.command)
}

// Within makes a request that is part of such work, and limits it to --timeout.
func Within[T any](ctx context.Context, s *Session, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := s.Connection.WithTimeout(ctx)
	defer cancel()
	return request(ctx)
}

// BestEffort returns a context for details that a command can do without. It ends early enough to print the rest.
// Cancel it before the next request, which could otherwise wait behind one that is never answered.
func (s *Session) BestEffort(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.Connection.Timeout/3)
	return ctx, func() {
		cancel()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			s.Connection.DropUnanswered()
		}
	}
}

// Print writes result as JSON, or the page that text fills.
func (s *Session) Print(result any, text func(*terminal.Page)) error {
	return s.Format.Print(s.Out, result, func(p *terminal.Page) {
		p.ConnectionFlags = s.ConnectionFlags
		text(p)
	})
}

// Advicef returns the result of advice.Textf, with ConnectionFlags in its commands.
func (s *Session) Advicef(format string, args ...any) string {
	return advice.Textf(format, args...).With(s.ConnectionFlags)
}

// Warnf writes the result of Advicef to standard error, as one line.
func (s *Session) Warnf(format string, args ...any) {
	fmt.Fprintln(s.Err, "gregor: warning: "+terminal.Escape(s.Advicef(format, args...)))
}

// BrokerError returns the error of a response with the broker's own message, which says more than the general
// description of the error code. It returns nil if err is nil.
func BrokerError(err error, message string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && message != "" {
		return brokerError{code, terminal.Escape(strings.TrimSuffix(message, "."))}
	}
	return err
}

type brokerError struct {
	code    *kerr.Error
	message string
}

func (e brokerError) Error() string { return fmt.Sprintf("%s (%s)", e.message, e.code.Message) }
func (e brokerError) Unwrap() error { return e.code }

// Unsupported rewords the error for a request that the broker does not know, and returns other errors as they are.
func Unsupported(err error, feature, since string) error {
	if connect.IsUnsupported(err) {
		return fmt.Errorf("the broker does not support %s, which came with Kafka %s", feature, since)
	}
	return err
}

// Unique returns the names sorted and without repetitions.
func Unique(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
