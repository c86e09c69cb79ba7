package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
)

func TestLoggedCommandsReachThisBroker(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		o := options{logLevel: "info", logFormat: format}
		logger, err := o.logger(&out)
		clitest.Check(t, err)
		o.advice.aim("[::1]:19092", nil)
		logger.Warn("see gregor cluster status", "command", "gregor cluster drain 2", "client", "gregor health")
		for _, want := range []string{`status -b '[::1]:19092'"`, `drain 2 -b '[::1]:19092'"`, `gregor health"`} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s is missing from %s", want, &out)
			}
		}
	}
}

func TestCommandsInErrorsRepeatTheConnection(t *testing.T) {
	b, sh, file := embedtest.StartBroker(t), shell{T: t}, t.TempDir()+"/client.properties"
	sh.write(file, "client.id=a\n")
	flags := " -b " + b.Addr() + " -F " + file
	sh.expect(1, "group describe nobody"+flags, "(gregor group list"+flags+" shows")
}

// A suggested command without the user's -b would act on whichever cluster has the default address.
func TestEverySuggestedCommandGetsTheConnection(t *testing.T) {
	exceptions := []string{
		"topic partitions close",           // is suggested for the source of a mirror
		"topic replicas", "backup restore", // need their arguments to match
		"cluster recover", "config check", // work on files
		"produce",           // is named in prose
		"profile", "schema", // have connections of their own
	}
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		path := c.CommandPath()
		if usage.Original(c) != "" || slices.Contains(exceptions, strings.TrimPrefix(path, "gregor ")) {
			return
		}
		flag := c.Flag("bootstrap-server")
		if !c.HasSubCommands() && flag != nil && !flag.Hidden && advice.Connect(path, " -b x") != path+" -b x" {
			t.Errorf("advice.Connect does not know %q", path)
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand(streams{out: io.Discard, err: io.Discard}))
}
