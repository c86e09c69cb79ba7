package kafkaenv

import "testing"

func TestJAASFile(t *testing.T) {
	const key, option = "gregor.jaas.config.file", "-Djava.security.auth.login.config="
	for options, want := range map[string]string{
		"-Xmx1g":                             "",
		"-Xmx1g " + option + "/a.conf -Dx=y": "/a.conf",
		option + "/a.conf " + option + "b":   "b",
		option + `"/my files/a.conf"`:        "/my files/a.conf",
		`"` + option + "=file:/a.conf\"\r":   "/a.conf",
	} {
		if layer, _ := JAASFile([]string{"KAFKA_OPTS=" + options}, nil); layer.Values[key] != want {
			t.Errorf("%q: got %q, want %q", options, layer.Values[key], want)
		}
	}
	if _, ok := JAASFile([]string{"KAFKA_OPTS=" + option + "a"}, map[string]string{key: ""}); ok {
		t.Error("KAFKA_OPTS overrides the setting")
	}
}
