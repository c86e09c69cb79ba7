package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the reference of commands")

// commonFlags are described once, in the introduction of the page.
var commonFlags = []string{"bootstrap-server", "command-config", "profile", "format", "log-level", "yes"}

func TestReference(t *testing.T) {
	root := rootCommand(streams{out: io.Discard, err: io.Discard})
	var page strings.Builder
	for _, group := range root.Groups() {
		fmt.Fprintf(&page, "\n| %s | Purpose |\n| --- | --- |\n", strings.TrimSuffix(group.Title, ":"))
		for _, c := range root.Commands() {
			if c.GroupID == group.ID && !c.Hidden {
				fmt.Fprintf(&page, "| [`%s`](#%[1]s) | %s |\n", c.Name(), c.Short)
			}
		}
	}
	for _, c := range root.Commands() {
		writeReference(&page, c, "##")
	}
	pagetest.Page{File: "../../docs/reference/commands.md", Package: "./cmd/gregor"}.Check(t, page.String(), *update)
}

// writeReference writes the help of a command and of its subcommands. Help is plain text, so it goes into a code block.
func writeReference(page io.Writer, c *cobra.Command, heading string) {
	if c.Hidden {
		return
	}
	parts := []string{cmp.Or(c.Long, c.Short+".")}
	if !c.HasSubCommands() { // a parent only repeats the examples of its subcommands
		parts = []string{c.UseLine(), parts[0], c.Example}
	}
	parts = append(parts, flagReference(c)...)
	if original := usage.Original(c); original != "" {
		parts = []string{"The same as gregor " + original + "."}
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	name := strings.TrimPrefix(c.CommandPath(), "gregor ")
	fmt.Fprintf(page, "\n%s %s\n\n```text\n%s\n```\n", heading, name, strings.Join(parts, "\n\n"))
	for _, sub := range c.Commands() {
		writeReference(page, sub, heading+"#")
	}
}

func flagReference(c *cobra.Command) (paragraphs []string) {
	var own pflag.FlagSet
	var common []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		if slices.Contains(commonFlags, f.Name) {
			common = append(common, "--"+f.Name)
		} else {
			own.AddFlag(f)
		}
	})
	paragraphs = []string{strings.TrimSuffix(own.FlagUsagesWrapped(110), "\n")}
	if len(common) > 0 {
		paragraphs = append(paragraphs, "Common flags: "+strings.Join(common, ", "))
	}
	return paragraphs
}
