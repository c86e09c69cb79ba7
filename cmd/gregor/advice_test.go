package main

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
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
	b, sh, file := clitest.StartBroker(t), shell{T: t}, t.TempDir()+"/client.properties"
	sh.write(file, "client.id=a\n")
	flags := " -b " + b.Addr() + " -F " + file
	sh.expect(1, "group describe nobody"+flags, "(gregor group list"+flags+" shows")
}
