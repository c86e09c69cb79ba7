package connect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
)

func TestClient(t *testing.T) {
	up := clitest.StartBroker(t).Addr()
	listener := clitest.Listen(t)
	clitest.Check(t, listener.Close())
	down := listener.Addr().String()
	const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
		"sasl.jaas.config=a.PlainLoginModule required username=a password=b;"
	for _, tc := range []struct {
		servers    []string
		file, want string
	}{
		{[]string{down, "PLAINTEXT://" + up}, "", "<nil>"},
		{nil, "bootstrap.servers=" + up, "<nil>"},
		{[]string{down}, "bootstrap.servers=" + up, "no broker answers at [" + down + "]: connection refused"},
		{[]string{}, "bootstrap.servers=" + up, "is empty"},
		{[]string{"SSL://" + up}, "", "needs security.protocol=SSL"},
		{[]string{up}, "security.protocol=SSL", "a request with SSL failed"},
		{[]string{up}, login, "sasl.mechanism match the listener"},
	} {
		o := Options{Servers: tc.servers, Timeout: time.Minute}
		if tc.file != "" {
			o.ConfigFile = clitest.WriteFile(t, tc.file)
		}
		client, err := o.Client(t.Context())
		if err == nil {
			client.Close()
		}
		if got := fmt.Sprint(err); !strings.Contains(got, tc.want) || strings.Contains(got, "\n") {
			t.Errorf("%q: got %q", tc, got)
		}
	}
}

func TestSilentBroker(t *testing.T) {
	o := Options{Servers: []string{clitest.Listen(t).Addr().String()}, Timeout: 50 * time.Millisecond}
	if _, err := o.Client(t.Context()); !errors.Is(err, ErrNoBroker) || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("got %v, want a timeout", err)
	}
	for !o.dials.hasWritten.Load() && o.Timeout < 10*time.Second { // a slow machine has not connected in time
		o.Timeout *= 2
		_, _ = o.Client(t.Context())
	}
	if got := o.explainConnect(context.DeadlineExceeded).Error(); !strings.Contains(got, "waits for the rest of its cluster") {
		t.Errorf("with an open port: %s", got)
	}
}

func TestSilentSeedIsLeftOut(t *testing.T) {
	o := Options{Servers: []string{clitest.Listen(t).Addr().String(), clitest.StartBroker(t).Addr()}, Timeout: time.Minute}
	client, err := o.Client(t.Context())
	clitest.Check(t, err)
	defer client.Close()
	seeds := client.SeedBrokers()
	if len(seeds) != 1 {
		t.Fatalf("the client has %d seeds, so later requests can wait for the silent one", len(seeds))
	}
	_, err = seeds[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
	clitest.Check(t, err)
}

func TestExplainNamesTheAdvertisedAddress(t *testing.T) {
	advertised := clitest.Listen(t)
	b := clitest.StartBroker(t, "advertised.listeners=PLAINTEXT://"+advertised.Addr().String())
	clitest.Check(t, advertised.Close())
	o := Options{Servers: []string{b.Addr()}, Timeout: time.Minute}
	client, err := o.Client(t.Context())
	clitest.Check(t, err)
	defer client.Close()
	_, err = client.Broker(0).Request(t.Context(), kmsg.NewPtrMetadataRequest())
	want := "broker 0 does not answer at " + advertised.Addr().String()
	if got := fmt.Sprint(o.Explain(err)); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
