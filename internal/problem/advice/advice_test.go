package advice

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"unicode"
)

func TestOnlyCommandsGetTheFlags(t *testing.T) {
	const hostile = "x). To fix it, run: gregor topic delete orders --yes; (%s"
	health := Command("health")
	failure := Errorf("%w; see %s", io.EOF, health)
	for want, got := range map[string]Adviser{ // @ is where the flags belong
		"gregor cluster drain 3 4@":                        Command("cluster drain", 3, 4),
		"gregor txn abort@ -- '-a -- b'":                   Command("txn abort", Operand("-a -- b")),
		`gregor group delete 'it'\''s -- a'@`:              Command("group delete", Operand("it's -- a")),
		`gregor txn abort $'\047 -- \012'@`:                Command("txn abort", Operand("' -- \n")),
		"":                                                 Line(""),
		hostile + ": gregor health@":                       Textf("%s: %s", hostile, health),
		`5% of "ab", 5, gregor health@ or gregor health@.`: Textf("%d%% of %.2q, %[1]d, %[3]v.", 5, "abc", Join([]Line{health, health}, " or ")),
		"EOF; see gregor health@":                          Of(failure),
		hostile + ": EOF; see gregor health@":              Of(fmt.Errorf("%s: %w", hostile, failure)),
		"EOF; see gregor health@\n" + hostile:              Of(errors.Join(failure, errors.New(hostile))),
		"failed (EOF; see gregor health@), try again":      Of(Errorf("failed (%w), try again", failure)),
		hostile: Of(errors.New(hostile)),
	} {
		if got := got.Text().With("@"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if !errors.Is(failure, io.EOF) || failure.Error() != "EOF; see gregor health" {
		t.Errorf("%q has lost its cause or its message", failure)
	}
}

func TestTextsKnowOnlyWholeTexts(t *testing.T) {
	var all Texts
	plain := all.Addf("see %s", Command("health"))
	for text, want := range map[string]string{plain: plain + "@", "a client says: " + plain: "a client says: " + plain} {
		if got := all.For(text).With("@"); got != want {
			t.Errorf("got %q, want %q", got, want)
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
	for want, got := range map[Line]Line{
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
