package clientview

import (
	"fmt"
	"net"
	"testing"

	"gregor/broker/internal/core/api"
	"gregor/wire"
)

func TestApplicationNames(t *testing.T) {
	const uuid = "5f0c1a2e-7b3d-4c8e-9a41-0d2b6e8f7a19"
	for id, want := range map[string]string{
		"":                                    "",
		"rdkafka":                             "rdkafka",
		"consumer-billing-12":                 "consumer-billing",
		"s3-sink-v2":                          "s3-sink-v2",
		"42":                                  "42",
		uuid:                                  uuid,
		"a_" + uuid + "." + uuid:              "a",
		"a-" + uuid[:35]:                      "a-5f0c1a2e-7b3d-4c8e-9a41-0d2b6e8f7a1",
		"app-" + uuid + "-StreamThread-1-con": "app-StreamThread-con",
	} {
		if got := make(applicationNames).of(id); got != want {
			t.Errorf("%q belongs to %q, want %q", id, got, want)
		}
	}
}

func TestBrokersAreOneApplication(t *testing.T) {
	c := Config{Connections: func() []wire.Connection {
		from := &net.TCPAddr{}
		return []wire.Connection{
			{ClientID: "1", SoftwareName: "gregor", Remote: from}, {ClientID: "gregor-quorum", Remote: from},
			{ClientID: "broker-2-fetcher-0", SoftwareName: "gregor", Remote: from},
			{ClientID: "gregor-cli", SoftwareName: "gregor", SoftwareVersion: "cli", Remote: from},
		}
	}}
	if got, _ := c.applications(t.Context(), api.Request{}, ""); len(got.Items) != 2 || got.Items[0].Connections != 3 {
		t.Errorf("got %+v", got)
	}
}

func TestApplicationsSumTheirConnections(t *testing.T) {
	var connections []wire.Connection
	for i := range 3 * MaxApplications {
		c := wire.Connection{ClientID: fmt.Sprint("app", i), BytesIn: 2, Remote: &net.TCPAddr{IP: net.IPv4(10, 0, 0, byte(i))}}
		if i < 9 {
			c.ClientID, c.User = fmt.Sprint("shop-", i), []string{"User:a", "User:a", "User:b"}[i%3]
		}
		connections = append(connections, c)
	}
	c := Config{Connections: func() []wire.Connection { return connections }}
	got, err := c.applications(t.Context(), api.Request{}, "")
	if err != nil || len(got.Items) != MaxApplications || !got.Truncated {
		t.Fatalf("%d applications, truncated %t, %v", len(got.Items), got.Truncated, err)
	}
	a := got.Items[0]
	const want = "shop User:a 6 12 [10.0.0.0 10.0.0.1 10.0.0.3 10.0.0.4]"
	if text := fmt.Sprint(a.Name, " ", a.Principal, " ", a.Connections, a.BytesIn, a.Hosts); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
	if got, _ := c.applications(t.Context(), api.Request{}, "SHOP"); len(got.Items) != 2 || got.Truncated {
		t.Errorf("the search finds %+v", got)
	}
}
