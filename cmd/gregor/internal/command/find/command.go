package find

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/position"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// ErrNone means that everything was searched, and no record has the key.
var ErrNone = errors.New("no record has this key")

// ExitNone is the exit code for ErrNone. A Go program that crashes exits with 2.
const ExitNone = 3

type options struct {
	key, keyHex, keyBase64 string
	since                  string
	latest                 bool
	partition              int32
	count                  int64
	separator              recordio.Separator
}

// Command returns "gregor find".
func Command(streams terminal.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:        "find TOPIC",
		SuggestFor: []string{"search", "grep", "lookup"},
		Short:      "Print the records that have a key (gregor only)",
		Long: `Has the brokers search a topic, and prints the value of each record with the key,
the newest of each partition first. --format json adds the key, headers,
partition, offset and timestamp. Aborted records are not shown.

Any topic can be searched. One with gregor.key.index=true is searched faster.

The exit code is 3 if everything was searched and no record has the key, and 1
if the search failed or is incomplete.`,
		Example: `  gregor find orders --key 42
  gregor find orders --key 42 --since 2h --format json
  gregor find prices --key EURUSD --latest
  gregor find users --key-hex 000000000000002a`,
		Args: usage.Args,
	}
	s := admin.NewSession(c, streams)
	c.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	f := c.Flags()
	f.StringVarP(&o.key, "key", "k", "", "the whole `KEY`, as text")
	f.StringVar(&o.keyHex, "key-hex", "", "a binary key in `HEX`")
	f.StringVar(&o.keyBase64, "key-base64", "", "a binary key in `BASE64`, as --format json prints it")
	f.StringVar(&o.since, "since", "", "only records from this `TIME` on: an age (10m, 7d) or 2026-01-31T08:00")
	f.BoolVar(&o.latest, "latest", false, "print only the last record with the key")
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

func (o *options) query(topic string, f *pflag.FlagSet, format terminal.Format) (q query, err error) {
	q = query{Topic: topic, Latest: o.latest, Limit: stepRecords, Cut: maxFieldBytes}
	switch {
	case f.Changed("count") && o.count < 1:
		return q, fmt.Errorf("--count %d must be 1 or more", o.count)
	case format == terminal.JSON && o.separator != nil:
		return q, errors.New("--key-separator is for text; JSON always has the key")
	case f.Changed("partition"):
		q.Partition = &o.partition
	}
	if f.Changed("since") {
		var ok bool
		if q.Since, ok = position.ParseTime(o.since, time.Now()); !ok {
			return q, fmt.Errorf("--since %q must be an age (10m, 7d) or a time (2026-01-31T08:00)", o.since)
		}
	}
	q.Key, err = o.decodeKey(f)
	return q, err
}

func (o *options) decodeKey(f *pflag.FlagSet) (key []byte, err error) {
	given := 0
	if f.Changed("key") {
		key, given = []byte(o.key), given+1
	}
	if f.Changed("key-hex") {
		if key, err = hex.DecodeString(o.keyHex); err != nil {
			return nil, fmt.Errorf("--key-hex %q must be pairs of hexadecimal digits, such as 00ff", o.keyHex)
		}
		given++
	}
	if f.Changed("key-base64") {
		if key, err = base64.StdEncoding.DecodeString(o.keyBase64); err != nil {
			return nil, fmt.Errorf("--key-base64 %q must be standard base64 with padding, such as AP8=", o.keyBase64)
		}
		given++
	}
	if given != 1 {
		return nil, errors.New("name the key with one of --key, --key-hex and --key-base64")
	}
	return key, nil
}

func (o *options) run(s *admin.Session, q query) error {
	ctx, stop := s.UntilInterrupted()
	defer stop()
	ask := func(ctx context.Context, q query) (found, error) {
		return admin.Within(ctx, s, func(ctx context.Context) (f found, err error) {
			_, err = question.Ask(ctx, s, "records.search", q, &f)
			return f, err
		})
	}
	out := &printer{session: s, writer: recordio.NewWriter(s.Streams, s.Format, o.separator), topic: q.Topic}
	err := (&search{session: s, ask: ask, out: out, count: o.count}).run(ctx, q)
	switch {
	case errors.Is(err, syscall.EPIPE):
		return nil
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; the search is incomplete")
	}
	return err
}
