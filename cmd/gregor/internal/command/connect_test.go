package command_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
)

func TestConnectClient(t *testing.T) {
	up := embedtest.StartBroker(t).Addr()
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
		o := connect.Options{Servers: tc.servers, Timeout: time.Minute}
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

func TestConnectSilentSeedIsLeftOut(t *testing.T) {
	o := connect.Options{Servers: []string{clitest.Listen(t).Addr().String(), embedtest.StartBroker(t).Addr()}, Timeout: time.Minute}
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

func TestConnectExplainNamesTheAdvertisedAddress(t *testing.T) {
	advertised := clitest.Listen(t)
	b := embedtest.StartBroker(t, "advertised.listeners=PLAINTEXT://"+advertised.Addr().String())
	clitest.Check(t, advertised.Close())
	o := connect.Options{Servers: []string{b.Addr()}, Timeout: time.Minute}
	client, err := o.Client(t.Context())
	clitest.Check(t, err)
	defer client.Close()
	_, err = client.Broker(0).Request(t.Context(), kmsg.NewPtrMetadataRequest())
	want := "broker 0 does not answer at " + advertised.Addr().String()
	if got := fmt.Sprint(o.Explain(err)); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
