package profile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// entry is a profile in the output.
type entry struct {
	Name     string   `json:"name"`
	File     string   `json:"file"`
	Selected bool     `json:"selected"`
	Servers  []string `json:"servers"`
	Protocol string   `json:"protocol"`
	Problem  string   `json:"problem,omitempty"`
}

// Command returns "gregor profile".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:     "profile",
		Aliases: []string{"profiles", "context"},
		Short:   "Save the connection to a cluster under a name",
		Long: `A profile holds what -b and -F would say. Choose it for one command with
--profile NAME, or for a shell with export GREGOR_PROFILE=NAME. That variable does
not apply to a command with -b or -F.

GREGOR_BOOTSTRAP_SERVER and GREGOR_COMMAND_CONFIG stand for -b and -F themselves.`,
	}
	s := admin.NewSession(c, streams)
	usage.Parent(c, createCommand(s), listCommand(s), describeCommand(s), deleteCommand(s))
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 && (args[0] == "use" || args[0] == "select") {
			return errors.New("gregor stores no current profile, which would redirect every script; choose one for " +
				"this shell with: export " + connect.ProfileVariable + "=NAME")
		}
		return usage.UnknownCommand(c, args)
	}
	return c
}

func createCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "create NAME",
		SuggestFor: []string{"add", "save", "set"},
		Short:      "Save -b and a copy of -F as a profile",
		Long: `Copies the client file, with its passwords, to a file that only you can read. The
key stores that it names stay where they are. The command does not connect.`,
		Example: `  gregor profile create prod -b kafka.example.com:9093 -F admin.properties
  gregor profile create local -b localhost:9092 --replace`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	replace := c.Flags().Bool("replace", false, "replace the profile if it exists")
	usage.RequireOne(c, "give -b HOST:PORT, -F FILE or both", "bootstrap-server", "command-config", "profile")
	c.RunE = func(_ *cobra.Command, args []string) error {
		target, err := s.Connection.Target()
		if err != nil {
			return err
		}
		e := entry{Name: args[0], Servers: target.Servers, Protocol: target.Config.Protocol()}
		e.Selected = e.Name == s.Connection.Getenv(connect.ProfileVariable)
		if e.File, err = save(s, e.Name, target.Config.Copy(target.Servers), *replace); err != nil {
			return err
		}
		return s.Print(e, func(p *terminal.Page) {
			p.Linef("Saved the profile %s for %s in %s.", e.Name, strings.Join(e.Servers, ","), e.File)
			p.Linef("To use it, add --profile %s, or run: export %s=%[1]s", e.Name, connect.ProfileVariable)
		})
	}
	return c
}

func save(s *admin.Session, name string, content []byte, replace bool) (path string, err error) {
	dir, err := s.Connection.Profiles()
	if err != nil {
		return "", err
	}
	if path, err = dir.Path(name); err != nil {
		return "", err
	}
	if err := os.MkdirAll(string(dir), 0o700); err != nil {
		return "", err
	}
	draft, err := terminal.PreparePrivateFile(path, content, replace)
	if errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("the profile %s exists; to replace it, add --replace", name)
	}
	if err != nil {
		return "", err
	}
	defer draft.Discard()
	return path, draft.Publish()
}

func listCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the profiles with their brokers",
		Example: "  gregor profile list",
		Args:    usage.Args,
		RunE: func(*cobra.Command, []string) error {
			dir, err := s.Connection.Profiles()
			if err != nil {
				return err
			}
			names, err := dir.Names()
			if err != nil {
				return err
			}
			entries := []entry{}
			for _, name := range names {
				path, _ := dir.Path(name) // Names returns only valid names
				entries = append(entries, describe(s, name, path))
			}
			return s.Print(entries, table(entries))
		},
	}
}

func describeCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "describe NAME",
		Short:             "Show the brokers and the file of a profile",
		Example:           "  gregor profile describe prod",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteProfiles, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, err := s.Connection.Profiles()
			if err != nil {
				return err
			}
			path, err := dir.Find(args[0])
			if err != nil {
				return err
			}
			e := describe(s, args[0], path)
			return s.Print(e, func(p *terminal.Page) {
				table([]entry{e})(p)
				p.Linef("File: %s", e.File)
			})
		},
	}
}

func describe(s *admin.Session, name, path string) entry {
	e := entry{Name: name, File: path, Selected: name == s.Connection.Getenv(connect.ProfileVariable)}
	if c, err := clientconfig.Read(path, s.Connection.Getenv); err != nil {
		e.Problem = err.Error()
	} else {
		e.Servers, e.Protocol = c.Servers, c.Protocol()
	}
	return e
}

func table(entries []entry) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("PROFILE", "SELECTED", "PROTOCOL", "SERVERS")
		for _, e := range entries {
			selected := ""
			if e.Selected {
				selected = "yes"
			}
			p.Row(e.Name, selected, e.Protocol, e.Servers)
		}
		for _, e := range entries {
			if e.Problem != "" {
				p.Linef("%s cannot be used: %s", e.Name, e.Problem)
			}
		}
	}
}

func deleteCommand(s *admin.Session) *cobra.Command {
	c := s.Destructive(&cobra.Command{
		Use:               "delete NAME",
		Aliases:           []string{"rm"},
		Short:             "Delete a profile",
		Example:           "  gregor profile delete prod",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteProfiles, cobra.ShellCompDirectiveNoFileComp),
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		dir, err := s.Connection.Profiles()
		if err != nil {
			return err
		}
		path, err := dir.Find(args[0])
		if err != nil {
			return err
		}
		plan := []entry{describe(s, args[0], path)}
		return s.Execute(c.Context(), admin.Change{
			Plan: plan, Show: table(plan), Question: "Delete the profile with its passwords?",
			Apply: func(context.Context) error { return os.Remove(path) },
			Done:  "Deleted the profile " + args[0] + ".",
		})
	}
	return c
}
