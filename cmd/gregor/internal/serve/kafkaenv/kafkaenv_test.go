package kafkaenv

import (
	"log/slog"
	"strings"
	"testing"
)

func TestOnlyAPlainContainerAdvertisesLocalhost(t *testing.T) {
	for variable, want := range map[string]string{
		"":                                  "true",
		"KAFKA_NUM_PARTITIONS=3":            "true",
		"KAFKA_LISTENERS=PLAINTEXT://:9092": "",
		"KAFKA_HOST_NAME=192.0.2.1":         "",
		"KAFKA_GREGOR_CLUSTER=a:1,b:1,c:1":  "",
		"KAFKA_ZOOKEEPER_CONNECT=a:2181":    "",
		"KUBERNETES_SERVICE_HOST=192.0.2.1": "",
	} {
		environ := strings.Fields(variable)
		settings, err := settingsBelow(t.TempDir(), environ, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defaults, err := Defaults(environ, settings.Values)
		if got := defaults.Values["gregor.advertise.localhost"]; got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", variable, got, err, want)
		}
	}
}
