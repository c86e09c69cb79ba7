package jaas

import "testing"

func TestJAASFile(t *testing.T) {
	const option = "-Djava.security.auth.login.config="
	for options, want := range map[string]string{
		"-Xmx1g":                      "",
		"-Dother=" + option + "a":     "",
		option + "a " + option + "b":  "b",
		option + `="/a b" -Dx=y`:      "/a b",
		`"` + option + `file:/a" -ea`: "/a",
	} {
		if got := ConfigFile(options); got != want {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}
