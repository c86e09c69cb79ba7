package connect

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/clitest"
)

func TestPrecedence(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(ProfileVariable, "prod") // the process's own variables never count
	clitest.Check(t, os.MkdirAll(".config/gregor/profiles", 0o700))
	for name, content := range map[string]string{
		".config/gregor/profiles/prod.properties": "bootstrap.servers=prod:1\nsecurity.protocol=SSL",
		".config/gregor/profiles/bare.properties": "security.protocol=SSL",
		"file": "bootstrap.servers=file:1\nsecurity.protocol=SSL",
		"tls":  "security.protocol=SSL",
	} {
		clitest.Check(t, os.WriteFile(name, []byte(content), 0o600))
	}
	const profile, server, file = ProfileVariable + "=prod ", serverVariable + "=env:1 ", fileVariable + "=file "
	for _, tc := range []struct{ environ, flags, want string }{
		{"", "", "127.0.0.1:9092 PLAINTEXT"},
		{"", "--profile prod", "prod:1 (from profile prod) SSL"},
		{"", "--profile prod -b flag:1", "flag:1 SSL"},
		{server + file, "--profile prod", "prod:1 (from profile prod) SSL"},
		{profile, "", "prod:1 (from profile prod) SSL"},
		{profile, "-b flag:1", "flag:1 PLAINTEXT"},
		{profile, "-F tls", "127.0.0.1:9092 SSL"},
		{ProfileVariable + "=", "", "127.0.0.1:9092 PLAINTEXT"},
		{file, "", "file:1 (from GREGOR_COMMAND_CONFIG) SSL"},
		{server + file, "", "env:1 (from GREGOR_BOOTSTRAP_SERVER) SSL"},
		{server + file, "-b flag:1", "flag:1 SSL"},
		{server, "-F file", "file:1 SSL"},
		{server, "-F tls", "env:1 (from GREGOR_BOOTSTRAP_SERVER) SSL"},

		{profile + server, "", "cannot be combined"},
		{"", "--profile prod -F file", "give one"},
		{server, "--profile bare", "names no broker"},
		{ProfileVariable + "=prdo", "", `GREGOR_PROFILE: there is no profile "prdo"; did you mean prod?`},
		{"", "--profile ../prod", "not the name of a profile"},
		{serverVariable + "=", "", "GREGOR_BOOTSTRAP_SERVER is empty"},
		{fileVariable + "=", "", "GREGOR_COMMAND_CONFIG is empty"},
	} {
		var o Options
		c := &cobra.Command{}
		o.AddFlags(c)
		c.SetContext(WithEnvironment(t.Context(), strings.Fields(tc.environ+" HOME=.")))
		clitest.Check(t, c.ParseFlags(strings.Fields(tc.flags)))
		target, err := o.Target()
		got := target.String() + " " + target.Config.Protocol()
		if err == nil && got != tc.want || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s%s: got %q, %v, want %q", tc.environ, tc.flags, got, err, tc.want)
		}
	}
}
