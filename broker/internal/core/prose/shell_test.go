package prose

import (
	"os/exec"
	"strings"
	"testing"
)

func TestShellWord(t *testing.T) {
	for text, want := range map[string]string{
		"orders.v2-eu": "orders.v2-eu",
		"":             "''",
		"a b$HOME":     "'a b$HOME'",
		"it's\n":       `$'it\047s\012'`,
	} {
		if got := ShellWord(text); got != want {
			t.Errorf("ShellWord(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestBashReadsTheTextBack(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}
	texts := []string{"", "a b", "$(echo x)`echo y`", `'"\`, "\n7", "\xff\u202e", "~", "*", "{a,b}!"}
	for b := 1; b < 256; b++ {
		texts = append(texts, string([]byte{byte(b)}), string([]byte{'a', byte(b), '7'}))
	}
	command, want := "printf '[%s]'", ""
	for _, text := range texts {
		command, want = command+" "+ShellWord(text), want+"["+text+"]"
	}
	if strings.ContainsFunc(command, func(r rune) bool { return r < ' ' || r > '~' }) {
		t.Fatalf("%q is not printable ASCII", command)
	}
	if got, err := exec.Command(bash, "-c", command).Output(); string(got) != want {
		t.Errorf("bash prints %q (%v), want %q", got, err, want)
	}
}

func TestCommand(t *testing.T) {
	for name, want := range map[string]string{"a": "trim a -p 0", "-a": "trim -p 0 -- -a"} {
		if got := Command("trim", name, " -p 0"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
