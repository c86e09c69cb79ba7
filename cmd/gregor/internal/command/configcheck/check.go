package configcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
)

// Settings gathers a broker's settings from a file, the flags that it adds, and the environment.
type Settings interface {
	AddSettingFlags(c *cobra.Command)
	Layers(file string) ([]config.Layer, error)
}

// verdict is the result of checking a file. Notes are about keys of Kafka that have no effect in gregor.
type verdict struct {
	File     string   `json:"file"`
	Valid    bool     `json:"valid"`
	Errors   []string `json:"errors"`
	Warnings []string `json:"warnings"`
	Notes    []string `json:"notes"`

	// consequences are of dangerous values that may well be meant, so they do not fail --strict.
	consequences []consequence.Consequence
}

// Command returns "gregor config check".
func Command(streams terminal.Streams, settings Settings) *cobra.Command {
	c := &cobra.Command{
		Use:        "check FILE",
		SuggestFor: []string{"validate", "test"},
		Short:      "Check a server.properties without starting a broker",
		Long: `Reads a file, the environment, and the key stores and JAAS file that they name, as
gregor serve does. It exits with 1 if the broker would refuse them. If the broker
is stopped, it also checks that secured data stays secured. For users, ACLs and the
keys of an identity provider, run gregor security check. It connects only to the
store of tiered storage, if there is one, where it writes, reads and deletes a small
object.`,
		Example: `  gregor config check server.properties
  gregor config check server.properties --strict`,
		Args: usage.Args,
	}
	var format terminal.Format
	format.AddFlag(c)
	settings.AddSettingFlags(c)
	strict := c.Flags().Bool("strict", false, "also fail on warnings, such as unknown keys")
	c.RunE = func(c *cobra.Command, args []string) error {
		v := check(c.Context(), settings, args[0])
		for _, found := range v.consequences {
			fmt.Fprintln(streams.Err, "gregor: warning: "+terminal.Escape(found.Text))
		}
		v.Valid = len(v.Errors) == 0 && (!*strict || len(v.Warnings) == 0)
		if err := format.Print(streams.Out, v, v.show); err != nil || v.Valid {
			return err
		}
		return fmt.Errorf("%s has %s and %s",
			v.File, terminal.Count(len(v.Errors), "error"), terminal.Count(len(v.Warnings), "warning"))
	}
	return c
}

func check(ctx context.Context, settings Settings, path string) verdict {
	layers, err := settings.Layers(path)
	if err != nil {
		return verdict{File: path, Errors: strings.Split(err.Error(), "\n"), Warnings: []string{}, Notes: []string{}}
	}
	r := (&broker.MetadataTools{Layers: layers}).CheckConfig(ctx)
	if slices.ContainsFunc(layers, func(l config.Layer) bool { return l.Origin == path && len(l.Values) == 0 }) {
		r.Warnings = append(r.Warnings, "the file has no settings")
	}
	v := verdict{File: path, Errors: r.Errors, Warnings: r.Warnings, Notes: r.Notes}
	if conf, _, err := config.NewServer(layers...); err == nil {
		v.consequences = consequence.OfValues(consequence.Broker, consequence.BrokerValues(conf))
	}
	return v
}

func (v verdict) show(p *terminal.Page) {
	p.Labelled("note", v.Notes)
	p.Labelled("warning", v.Warnings)
	p.Labelled("error", v.Errors)
	if v.Valid {
		p.Linef("%s is valid.", v.File)
	}
}
