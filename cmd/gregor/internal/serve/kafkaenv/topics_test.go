package kafkaenv

import (
	"log/slog"
	"strings"
	"testing"
)

func TestCreateTopics(t *testing.T) {
	var warnings strings.Builder
	environ := []string{"KAFKA_CREATE_TOPICS=a:1:1 b:2:1:compact,delete", "KAFKA_CREATE_TOPICS_SEPARATOR= "}
	layer, err := settingsBelow(t.TempDir(), environ, slog.New(slog.NewTextHandler(&warnings, nil)))
	if got := layer.Values["gregor.apply.topics"]; got != "a:1:1\nb:2:1:compact,delete" || err != nil || warnings.Len() > 0 {
		t.Errorf("got %q, %v, and the warnings %q", got, err, &warnings)
	}
}
