package advice

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"
)

func TestConnect(t *testing.T) {
	for _, want := range []string{ // @ is where the flags belong
		"run gregor cluster drain 3 4@ first; see gregor cluster status@.",
		"the broker's gregor cluster maintenance 2 --end@ doesn't",
		"gregor config set min.insync.replicas=2 --topic a.b@",
		"gregor config set@ --unset log.retention.ms",
		"gregor restore --topic=t --as=t-before@ --at 14:05, or gregor restore on an empty directory",
		"gregor topic trim@ 3-a -p 0 --before 1",
		"gregor txn abort@ -- '-gregor health'",
		`gregor txn abort@ $'\012 gregor health'`,
		`gregor group delete@ 'it'\''s gregor health' and gregor health@`,
		`group "a \" gregor health" does not exist (gregor group list@ shows the groups)`,
		"see gregor cluster elect --help, gregor cluster recover, or gregor serve; gregor consumers",
	} {
		if got := Connect(strings.ReplaceAll(want, "@", ""), "@"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestWordOfUnprintableText(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skipf("there is no bash to check the quoting with: %v", err)
	}
	texts := []string{"billing\r", "a\nb'\\", "\xff1", "\u202egrüße", "a\u00a0b", "-\t", "$(echo x)`echo y`", "{a,b}!"}
	for b := 1; b < 256; b++ {
		texts = append(texts, string([]byte{byte(b)}), string([]byte{'a', byte(b), '7'}), string([]byte{'a', '=', byte(b)}))
	}
	command, want := "printf '[%s]'", ""
	for _, text := range texts {
		command, want = command+" "+argument(text), want+"["+text+"]"
	}
	if strings.ContainsFunc(command, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }) {
		t.Fatalf("%q cannot be displayed", command)
	}
	if got, err := exec.CommandContext(t.Context(), "bash", "-c", command).Output(); string(got) != want {
		t.Errorf("bash prints %q (%v), want %q", got, err, want)
	}
}

func TestWord(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skipf("there is no shell to check the quoting with: %v", err)
	}
	for _, text := range []string{"orders", "", "CN=a b,O=c", "it's", "$(echo x)", "*", "a\\b\"c", "~", "grüße"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' first "+Word(text)).Output()
		if err != nil || string(out) != "[first]["+text+"]" {
			t.Errorf("%q came through the shell as %q, %v", text, out, err)
		}
	}
}

func TestCommand(t *testing.T) {
	for want, got := range map[string]string{
		"gregor topic trim a -p 0":        Command("topic trim", Operand("a"), "-p", int32(0)),
		"gregor topic replicas 3 -- a -b": Command("topic replicas", 3, Operand("a"), Operand("-b")),
		"gregor repair --group='$a'":      Command("repair", "--group=$a"),
		"gregor group delete '=a b'":      Command("group delete", Operand("=a b")),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
