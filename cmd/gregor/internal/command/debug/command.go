package debug

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

// Command returns "gregor cluster debug". version is that of this program.
func Command(streams terminal.Streams, version func() string) *cobra.Command {
	c := &cobra.Command{Use: "debug", Short: "Collect what a bug report needs"}
	return usage.Parent(c, bundleCommand(admin.NewSession(c, streams), version))
}

func bundleCommand(s *admin.Session, version func() string) *cobra.Command {
	c := &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Write an archive with the state of all brokers, for a bug report",
		Long: `Writes a zip archive with the problems, versions, settings, metrics, recent
warnings and profiles of all brokers. It has no records or secrets, but it names
hosts, files, topics, groups and users.

It needs ALTER and DESCRIBE_CONFIGS on the cluster, and profiles need
gregor.pprof.enable=true. The command lists what it could not get, and still
writes the rest.`,
		Example: `  gregor cluster debug bundle
  gregor cluster debug bundle slow-produce.zip --cpu 30s`,
		Args: usage.Args,
	}
	cpu := usage.Duration(c.Flags(), "cpu", 5*time.Second, "how long to sample the CPU; 0 leaves that profile out")
	c.PreRunE = func(*cobra.Command, []string) error {
		if *cpu < 0 || *cpu > protocol.MaxProfileTime {
			return fmt.Errorf("--cpu %v must be from 0 to %v", *cpu, protocol.MaxProfileTime)
		}
		s.ClientOptions = append(question.ClientOptions(), connect.RequestTimeout(s.Connection.Timeout+*cpu))
		return nil
	}
	c.RunE = s.Run(func(_ context.Context, args []string) error {
		path := cmp.Or(cmp.Or(args...), "gregor-debug-"+time.Now().UTC().Format("20060102-150405")+".zip")
		if err := checkWritable(path); err != nil {
			return err
		}
		ctx, stop := s.UntilInterrupted()
		defer stop()
		b := &bundle{files: map[string][]byte{}, failed: map[string][]string{}}
		b.add("command-version.txt", "gregor "+version()+"\n", nil)
		collector{s, b, *cpu}.collect(ctx)
		if err := b.write(path); err != nil {
			return err
		}
		return report(s, path, b)
	})
	return c
}

// checkWritable fails before the collection, which may be the only chance to see a fault.
func checkWritable(path string) error {
	draft, err := terminal.PreparePrivateFile(path, nil, false)
	switch {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s exists; remove it, or name another file", path)
	case err == nil:
		draft.Discard()
	}
	return err
}

func report(s *admin.Session, path string, b *bundle) error {
	result := struct {
		File    string   `json:"file"`
		Missing []string `json:"missing"`
	}{path, b.missing()}
	return s.Print(result, func(p *terminal.Page) {
		p.Linef("Wrote %s. It has no records or secrets, but names hosts, files, topics, groups and users.", path)
		if len(result.Missing) > 0 {
			p.Linef("Missing:")
		}
		for _, line := range result.Missing {
			p.Linef("  %s", line)
		}
	})
}
