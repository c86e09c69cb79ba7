package find

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/limits/units"
	"gregor/internal/protocol"
	"gregor/internal/sockerr"
)

// ErrNone means that everything was searched, and no record matches.
var ErrNone = errors.New("no record has this key")

// noMatch is ErrNone in the words that fit a search.
type noMatch string

func (e noMatch) Error() string { return string(e) }
func (noMatch) Unwrap() error   { return ErrNone }

// ExitNone is the exit code for ErrNone. A Go program that crashes exits with 2.
const ExitNone = 3

type options struct {
	key                    keyFlags
	texts, fields, headers []string
	ignoreCase             bool
	after                  string
	latest                 bool
	partition              int32
	count                  int64
	separator              recordio.Separator
	decoding               registry.DecodeOptions
}

// Command returns "gregor topic find".
func Command(streams terminal.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:        "find TOPIC",
		SuggestFor: []string{"search", "grep", "lookup"},
		Short:      "Print the records with a key, text, JSON field or header (gregor only)",
		Long: `Has the brokers search a topic, and prints the value of each record that meets
all conditions, the newest first. A time range alone is a search too. --format
json adds the key, headers, partition, offset and timestamp. Aborted records are
not shown.

The path of --field has dots between its names, and matches any element of an
array unless it gives an index. id=42 finds the number and the string, and
'id="42"' only the string. --text, --field and --header can be repeated.

Any topic can be searched. gregor.key.index=true speeds up a search with a key.

The exit code is 3 if everything was searched and no record matches, and 1 if
the search failed or is incomplete.`,
		Example: `  gregor topic find orders --key 42
  gregor topic find orders --key 42 --since 2h --format json
  gregor topic find orders --since 2h --until 1h
  gregor topic find prices --key EURUSD --latest
  gregor topic find users --key-hex 000000000000002a
  gregor topic find logs --text timeout --ignore-case
  gregor topic find orders --field customer.id=42 --header source=web`,
		Args: usage.Args,
	}
	s := admin.NewSession(c, streams)
	c.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	o.decoding.AddFlags(c)
	f := c.Flags()
	o.key.add(f)
	f.StringArrayVar(&o.texts, "text", nil, "the value contains this `TEXT`")
	f.BoolVarP(&o.ignoreCase, "ignore-case", "i", false, "ignore the case of --text")
	f.StringArrayVar(&o.fields, "field", nil, "the value is JSON with this field, given as `PATH[=VALUE]`")
	f.StringArrayVarP(&o.headers, "header", "H", nil, "the record has this header, given as `NAME[=VALUE]`")
	f.StringVar(&o.after, "after", "", "continue a search from the `POSITION` that it printed when it stopped")
	f.String("since", "", "only records from this `TIME` on: an age (10m, 7d) or 2026-01-31T08:00")
	f.String("from", "", "the same as --since `TIME`; it also takes start")
	c.MarkFlagsMutuallyExclusive("from", "since")
	f.String("until", "", "only records before this `TIME`")
	f.String("to", "", "the same as --until `TIME`; it also takes end")
	c.MarkFlagsMutuallyExclusive("to", "until")
	f.BoolVar(&o.latest, "latest", false, "print only the last matching record")
	f.Int32VarP(&o.partition, "partition", "p", 0, "search only this `PARTITION`")
	f.Int64VarP(&o.count, "count", "c", 0, "stop after this many records")
	f.VarP(&o.separator, "key-separator", "K", `print the key and this text, such as : or '\t', before the value`)
	c.RunE = func(c *cobra.Command, args []string) error {
		q, err := o.query(args[0], c.Flags(), s.Format)
		if err != nil {
			return err
		}
		return question.Run(s, func(context.Context, []string) error { return o.run(s, q) })(c, args)
	}
	return c
}

func (o *options) query(topic string, f *pflag.FlagSet, format terminal.Format) (q protocol.SearchQuery, err error) {
	q = protocol.SearchQuery{Latest: o.latest, Limit: stepRecords, After: o.after, KeyAsShown: f.Changed("key")}
	q.Source = protocol.Source{Topic: topic, Cut: maxFieldBytes}
	q.Filter = protocol.Filter{
		Texts: bytesOf(o.texts), IgnoreCase: o.ignoreCase, Fields: bytesOf(o.fields), Headers: bytesOf(o.headers),
	}
	switch {
	case o.ignoreCase && len(o.texts) == 0:
		return q, errors.New("--ignore-case applies only to --text; add that, or leave it out")
	case o.latest && o.after != "":
		return q, errors.New("--latest has to search everything; leave out --after")
	case f.Changed("count") && o.count < 1:
		return q, fmt.Errorf("--count %d must be 1 or more", o.count)
	case format == terminal.JSON && o.separator != nil:
		return q, errors.New("--key-separator is for text; JSON always has the key")
	case f.Changed("partition"):
		q.Partition = &o.partition
	}
	if q.Since, err = timeFlag(f, "start", "since", "from"); err != nil {
		return q, err
	}
	if q.Until, err = timeFlag(f, "end", "until", "to"); err != nil {
		return q, err
	}
	if q.Key, err = o.key.decode(f); err == nil && q.Key == nil && q.Filter.Empty() && !q.HasTime() {
		err = errors.New("name what to find with at least one of --key, --text, --field, --header, --since and --until")
	}
	return q, err
}

// timeFlag reads a flag that has two names. It returns the zero time if the flag is missing, or is the word unlimited.
func timeFlag(f *pflag.FlagSet, unlimited, flag, otherName string) (time.Time, error) {
	if f.Changed(otherName) {
		flag = otherName
	}
	text := f.Lookup(flag).Value.String()
	if !f.Changed(flag) || text == unlimited {
		return time.Time{}, nil
	}
	t, ok := units.ParseMoment(text, time.Now())
	if !ok {
		return t, fmt.Errorf("--%s %q must be %s", flag, text, units.MomentForms)
	}
	return t, nil
}

func bytesOf(texts []string) (all [][]byte) {
	for _, text := range texts {
		all = append(all, []byte(text))
	}
	return all
}

// asker returns a function that asks for one step of a search.
func asker(
	s *admin.Session, name protocol.Question[protocol.SearchQuery, protocol.Found],
) func(context.Context, protocol.SearchQuery) (protocol.Found, error) {
	return func(ctx context.Context, q protocol.SearchQuery) (protocol.Found, error) {
		return admin.Within(ctx, s, func(ctx context.Context) (f protocol.Found, err error) {
			_, err = question.Ask(ctx, s, name, q, &f)
			return f, err
		})
	}
}

func (o *options) run(s *admin.Session, q protocol.SearchQuery) error {
	ctx, stop := s.UntilInterrupted()
	defer stop()
	out := &printer{session: s, writer: recordio.NewWriter(s.Streams, s.Format, o.separator), topic: q.Topic}
	disconnect, err := o.decoding.Apply(ctx, &s.Connection, out.writer, s.Err)
	if err != nil {
		return err
	}
	defer disconnect()
	err = (&search{session: s, ask: asker(s, q.Question()), out: out, count: o.count}).run(ctx, q)
	switch {
	case errors.Is(err, sockerr.ClosedPipe):
		return nil
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; the search is incomplete")
	}
	return err
}
