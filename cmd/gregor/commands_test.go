package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/usage"
)

func TestTheHelpListsAtMostTwentyCommands(t *testing.T) {
	_, help, _ := call(nil, "--help")
	listed := regexp.MustCompile(`(?m)^  [a-z-]+ +[A-Z]`).FindAllString(help, -1)
	if len(listed) < 15 || len(listed) > 20 {
		t.Errorf("the help lists %d commands; put a new one below its noun:\n%s", len(listed), help)
	}
}

// Package compat/product/promises compares the flags of these commands with the released ones.
func TestEveryReleasedSpellingRunsWithoutAWarning(t *testing.T) {
	files, err := filepath.Glob("../../testdata/api/*/commands.txt")
	if len(files) == 0 {
		t.Fatal("no released commands: ", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		clitest.Check(t, err)
		for _, m := range regexp.MustCompile(`(?m)^gregor((?: [a-z][a-z-]*)+)$`).FindAllStringSubmatch(string(text), -1) {
			words := strings.Fields(m[1])
			root := rootCommand(streams{})
			root.InitDefaultHelpCmd()
			root.InitDefaultCompletionCmd()
			if _, rest, err := root.Find(words); err != nil || len(rest) > 0 {
				t.Errorf("%s is gone", m[0])
			}
			if code, _, errs := call(nil, append(words, "--help")...); code != 0 || errs != "" {
				t.Errorf("%s --help: code %d, %s", m[0], code, errs)
			}
		}
	}
}

func TestACommandHasTheSameFlagsInEachPlace(t *testing.T) {
	root := rootCommand(streams{})
	for commands := root.Commands(); len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		commands = append(commands[:len(commands):len(commands)], c.Commands()...)
		if usage.Original(c) == "" {
			continue
		}
		original, _, err := root.Find(strings.Fields(usage.Original(c)))
		clitest.Check(t, err)
		if got, want := visibleFlags(c), visibleFlags(original); !maps.Equal(got, want) {
			t.Errorf("%s has %v, but %s has %v", c.CommandPath(), got, original.CommandPath(), want)
		}
	}
}

// visibleFlags returns the shorthand and the default of each flag of c and of its subcommands.
func visibleFlags(c *cobra.Command) map[string]string {
	flags := map[string]string{}
	c.InheritedFlags() // merges them into c.Flags
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags[f.Name] = f.Shorthand + "=" + f.DefValue
		}
	})
	for _, sub := range c.Commands() {
		for name, flag := range visibleFlags(sub) {
			flags[sub.Name()+" "+name] = flag
		}
	}
	return flags
}
