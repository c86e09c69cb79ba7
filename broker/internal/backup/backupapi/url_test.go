package backupapi

import (
	"testing"

	"gregor/internal/config"
)

func TestStatusShowsAURLThatKeepsTheEncryption(t *testing.T) {
	const bucket = "s3://b/prod?endpoint=https://s3.example:9000&region=eu&sse=aws:kms&sse.kms.key.id=alias/a%26b"
	for given, want := range map[string]string{bucket + "&credentials=instance": bucket, "file:///tier": "file:///tier"} {
		settings, _, err := config.NewServer(config.Layer{Values: map[string]string{"gregor.remote.url": given}})
		if err != nil {
			t.Fatal(err)
		}
		if got := storeURL(settings.RemoteStore); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
