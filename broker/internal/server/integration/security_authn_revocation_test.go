package integration_test

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/certtest"
)

func TestRevocationEndsOpenConnections(t *testing.T) {
	t.Parallel()
	ca := certtest.NewAuthority(t, "ca")
	older := ca.Revoke(t)
	lost, path := ca.Issue(t, "lost"), certtest.File(t, older)
	settings := append(stores(t, ca), "broker.id", "0", "listeners", "SSL://127.0.0.1:0", "ssl.client.auth", "required",
		"gregor.http.listener", "https://127.0.0.1:0", "listener.name.http.ssl.client.auth", "required",
		"gregor.ssl.crl.location", path)
	b := brokertest.Start(t, t.TempDir(), settings...)
	revoked, other := b.Dial().WithTLS(ca.Client(lost)), b.Dial().WithTLS(ca.Client(ca.Issue(t, "other")))
	principalOf(revoked)
	other.CreateTopic("quiet", 1)
	fetch := kafkatest.FetchRequest("quiet", 0, 0, time.Hour)
	fetch.Version = 11
	revoked.Send(fetch)
	browser := webtest.NewClient(t, "https://"+b.HTTPAddr())
	browser.HTTP.Transport.(*http.Transport).TLSClientConfig = ca.Client(lost)
	webtest.SetPassword(b, other, "ann", brokertest.Password("ann"))
	tail := browser.As("ann").Events("/api/v1/topics/quiet/tail")
	browser.Get("/login").Want(200)

	brokertest.Must(t, os.WriteFile(path, nil, 0o600))
	if _, err := b.TryReload(settings...); err == nil || !strings.Contains(err.Error(), "no revocation list") {
		t.Errorf("a reload with an empty file gives %v", err)
	}
	brokertest.Must(t, os.WriteFile(path, []byte(ca.Revoke(t, lost)), 0o600))
	b.MustReload(settings...)
	wantClosed(revoked)
	tail.Rest()
	browser.Get("/login").Want(403, "revoked")

	brokertest.Must(t, os.WriteFile(path, []byte(older), 0o600))
	if _, err := b.TryReload(settings...); err == nil || !strings.Contains(err.Error(), "older than") {
		t.Errorf("a reload with the earlier list gives %v", err)
	}

	// The lists cannot be taken away at run time.
	for _, key := range []string{"gregor.ssl.crl.location", "listener.name.ssl.gregor.ssl.crl.location"} {
		t.Log(other.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set(key, "")))
		wantClosed(b.Dial().WithTLS(ca.Client(lost)))
	}
}

func TestStartRefusesOlderRevocationList(t *testing.T) {
	t.Parallel()
	ca, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	older := ca.Revoke(t)
	newer, path := ca.Revoke(t, ca.Issue(t, "lost")), certtest.File(t, older)
	settings := append(stores(t, ca), "listeners", "SSL://127.0.0.1:0", "ssl.client.auth", "required",
		"gregor.ssl.crl.location", path)
	install := func(list string) { brokertest.Must(t, os.WriteFile(path, []byte(list), 0o600)) }
	b := brokertest.Start(t, dir, settings...)
	install(newer)
	b.MustReload(settings...)
	b.Stop()

	install(older)
	err := brokertest.New(t, broker.Config{}, dir, settings...).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), "older than") || !strings.Contains(err.Error(), "gregor repair") {
		t.Fatalf("a start with the earlier list gives %v", err)
	}
	install(newer)
	brokertest.Start(t, dir, settings...).Stop()

	install(older)
	brokertest.Repair(t, dir, "older_revocations", "forget", settings...)
	brokertest.Start(t, dir, settings...)
}
