package command_test

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/consume"
)

func TestConsumeSeveralTopics(t *testing.T) {
	b := withLetters(t)
	for _, topic := range []string{"u", "u2"} {
		b.CreateTopic(topic, 1)
		b.Produce(&kgo.Record{Topic: topic, Value: []byte("x")})
	}
	for _, tc := range []struct{ args, want string }{
		{"t u t --from -1", "t:4 u:0"},
		{"-t u -t u2", "u2:0 u:0"},
		{"--pattern u", "u:0"},
		{"^u", "u2:0 u:0"},
		{"t u --from -2 -g g", "t:3 t:4 u:0"},
		{"--pattern .* -g g", "u2:0"}, // without __consumer_offsets
		{"--pattern .* -g g", ""},
	} {
		got := strings.Fields(b.Command(consume.Command).Output(append(strings.Fields(tc.args), "-e", "-f%t:%o ")...))
		if slices.Sort(got); strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %q, want %s", tc.args, got, tc.want)
		}
	}
	for args, want := range map[string]string{
		"":                         "TOPIC is missing",
		"t -J":                     "use --format json",
		"t -e --share s":           "omit --to",
		"t other":                  `"other" does not exist`,
		"t u -p1":                  `topic "u" has partitions 0 to 0`,
		"--pattern x --to end":     "no topic matches",
		"--pattern *":              "write .* for any text",
		"t -f %s --format json":    "omit --format json",
		"--pattern a)|(b --to end": "unexpected )",
	} {
		b.Command(consume.Command).Fails(want, strings.Fields(args)...)
	}
}

func TestConsumePatternFollowsTopicsThatComeAndGo(t *testing.T) {
	b := withLetters(t)
	b.CreateTopic("log-old", 1)
	b.Produce(&kgo.Record{Topic: "log-old", Value: []byte("o")})
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var outputs []io.Reader
	var results []<-chan error
	for _, flag := range []string{"--from=start", "--group=g"} {
		r, w := io.Pipe()
		outputs, results = append(outputs, r), append(results, follow(ctx, b, w, "--pattern=log-.*", flag))
		await(t, r, 'o')
	}
	_, err := b.Admin.DeleteTopic(t.Context(), "log-old")
	clitest.Check(t, err)
	b.CreateTopic("log-new", 1)
	b.Produce(&kgo.Record{Topic: "log-new", Value: []byte("n")})
	for _, r := range outputs {
		await(t, r, 'n')
	}
	interrupt()
	for _, done := range results {
		clitest.Check(t, <-done)
	}
}
