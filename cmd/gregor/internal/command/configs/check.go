package configs

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker/config"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// verdict is the result of checking a file. Notes are about keys of Kafka that have no effect in gregor.
type verdict struct {
	File     string   `json:"file"`
	Valid    bool     `json:"valid"`
	Errors   []string `json:"errors"`
	Warnings []string `json:"warnings"`
	Notes    []string `json:"notes"`
}

func checkCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "check FILE",
		SuggestFor: []string{"validate", "test"},
		Short:      "Check a server.properties without starting a broker",
		Long: `Checks the settings in a file as gregor serve does, and exits with 1 if it would
refuse them. It opens no connection and no data directory. For key stores and users,
run gregor security check.`,
		Example: `  gregor config check server.properties
  gregor config check server.properties --strict`,
		Args: usage.Args,
	}
	strict := c.Flags().Bool("strict", false, "also fail on warnings, such as unknown keys")
	c.RunE = func(_ *cobra.Command, args []string) error {
		v := check(args[0])
		v.Valid = len(v.Errors) == 0 && (!*strict || len(v.Warnings) == 0)
		if err := s.Print(v, v.show); err != nil || v.Valid {
			return err
		}
		return fmt.Errorf("%s has %s and %s",
			v.File, terminal.Count(len(v.Errors), "error"), terminal.Count(len(v.Warnings), "warning"))
	}
	return c
}

func check(path string) verdict {
	v := verdict{File: path, Errors: []string{}, Warnings: []string{}, Notes: []string{}}
	var report config.Report
	layer, err := config.ReadFile(path)
	if err == nil {
		_, report, err = config.NewServer(layer)
	}
	if err != nil {
		v.Errors = strings.Split(err.Error(), "\n")
	} else if len(layer.Values) == 0 {
		v.Warnings = append(v.Warnings, "the file has no settings")
	}
	for _, warning := range report.Warnings {
		v.Warnings = append(v.Warnings, warning.String())
	}
	for _, note := range report.Notes {
		if note.Unknown {
			v.Warnings = append(v.Warnings, note.String())
		} else {
			v.Notes = append(v.Notes, note.String())
		}
	}
	return v
}

func (v verdict) show(p *terminal.Page) {
	list := func(label string, texts []string) {
		for _, text := range texts {
			p.Linef("%s: %s", label, text)
		}
	}
	list("note", v.Notes)
	list("warning", v.Warnings)
	list("error", v.Errors)
	if v.Valid {
		p.Linef("%s is valid.", v.File)
	}
}
