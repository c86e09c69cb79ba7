package main

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/testkit/shorttest"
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
	text, err := os.ReadFile("../../testdata/api/commands.txt")
	clitest.Check(t, err)
	commands := regexp.MustCompile(`(?m)^gregor( [a-z][a-z-]*)+$`).FindAllString(string(text), -1)
	if len(commands) == 0 {
		t.Fatal("no released commands")
	}
	for _, command := range shorttest.Sample(commands) {
		words := strings.Fields(command)[1:]
		root := rootCommand(streams{})
		root.InitDefaultHelpCmd()
		root.InitDefaultCompletionCmd()
		if _, rest, err := root.Find(words); err != nil || len(rest) > 0 {
			t.Errorf("%s is gone", command)
		}
		if code, _, errs := call(nil, append(words, "--help")...); code != 0 || errs != "" {
			t.Errorf("%s --help: code %d, %s", command, code, errs)
		}
	}
}

func TestACommandHasTheSameFlagsInEachPlace(t *testing.T) {
	root := rootCommand(streams{})
	for commands := root.Commands(); len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		commands = slices.Concat(commands, c.Commands())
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

func TestNounsShareTheirVerbs(t *testing.T) {
	const all = "create list describe delete"
	for noun, verbs := range map[string]string{
		"topic": all, "queue": all, "schema": all, "mirror": all, "profile": all,
		"security user": all, "security acl": all, "security quota": all,
		"group": "list describe delete", "config": "list describe delete",
		"cluster txn": "list describe", "data archive": "list describe", "data meta": "list describe",
		"cluster": "describe", "backup": "describe",
	} {
		for verb := range strings.FieldsSeq(verbs) {
			if _, rest, err := rootCommand(streams{}).Find(strings.Fields(noun + " " + verb)); err != nil || len(rest) > 0 {
				t.Errorf("there is no gregor %s %s", noun, verb)
			}
		}
	}
	synonyms := strings.Fields("add new register ls get show remove rm drop")
	for commands := rootCommand(streams{}).Commands(); len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		commands = slices.Concat(commands, c.Commands())
		if path := c.CommandPath(); slices.Contains(synonyms, c.Name()) && path != "gregor cluster remove" {
			t.Errorf("%s should be called one of: %s", path, all)
		}
	}
}

func TestCommandsBelowTheirNouns(t *testing.T) {
	b, sh := embedtest.StartBroker(t), shell{T: t}
	to := " -b " + b.Addr()
	file := t.TempDir() + "/records"
	sh.write(file, "k:hello\n")
	sh.expect(0, "topic create orders -c retention.ms=1d"+to)
	sh.expect(0, "topic produce orders -K: "+file+to)
	sh.expect(0, "topic consume orders --since 1h --to end"+to, "hello")
	sh.expect(0, "topic find orders --key k --from 1h"+to, "hello")
	sh.expect(0, "find orders --key k --from start"+to, "hello")
	sh.expect(3, "topic find orders --key k --from 2999-01-01"+to)
	sh.expect(1, "topic find orders --key k --from 17"+to, `--from "17" must be an age`)
	sh.expect(0, "config delete retention.ms --topic orders"+to, "86400000")
	sh.expect(0, "cluster stats topics"+to, "orders")
	sh.expect(1, "cluster txn describe none"+to, "gregor cluster txn list --all"+to)
	sh.expect(0, "security user create alice --password-file "+file+to)
	sh.expect(0, "security user describe alice"+to, "SCRAM-SHA-512")
	sh.expect(1, "security user describe bob"+to, "does not exist")
	sh.expect(0, "mirror list"+to, "LINK")
	sh.expect(1, "mirror describe none"+to, "there is no mirror link")
}
