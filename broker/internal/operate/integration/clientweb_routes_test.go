package integration_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/clientview"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// find waits until the console lists the connection of c.
func find(console *webtest.Client, c *kafkatest.Client) (found clientview.Client) {
	address := c.Conn.LocalAddr().String()
	waittest.For(c.T, func() bool {
		var clients clientview.Clients
		console.Get("/api/v1/clients?q=" + url.QueryEscape(address+"\n")).Want(http.StatusOK).JSON(&clients)
		if clients.Total == 1 {
			found = clients.Items[0]
		}
		return found.Address == address
	})
	return found
}

func TestClients(t *testing.T) {
	console := webtest.Start(t)
	console.Get("/clients").Want(http.StatusOK, "No client is connected")
	console.Get("/api/v1/clients").Want(http.StatusOK, `"items":[]`, `"silent_brokers":[]`)

	producer, consumer := console.Broker.Dial(), console.Broker.Dial()
	kafkatest.Do[*kmsg.ApiVersionsResponse](producer, 3,
		&kmsg.ApiVersionsRequest{ClientSoftwareName: "librdkafka", ClientSoftwareVersion: "2.3.0"})
	producer.CreateTopic("orders", 1)
	producer.Produce("orders", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
	consumer.FetchLegacy(2, "orders", 0, 1000)

	if got := find(console, producer); got.Software != "librdkafka" || got.SoftwareVersion != "2.3.0" ||
		got.Principal != "User:ANONYMOUS" || got.Listener != "PLAINTEXT" || got.LastRequest != "Produce" ||
		got.ProduceVersion < 3 || got.FetchVersion != -1 || got.Converted != 0 || got.BytesIn == 0 || got.BytesOut == 0 {
		t.Errorf("the producer: %+v", got)
	}
	if got := find(console, consumer); got.FetchVersion != 2 || got.ProduceVersion != -1 || got.Converted != 1 {
		t.Errorf("the old consumer: %+v", got)
	}
	console.Get("/clients/connections?sort=-converted_records&limit=1").Want(http.StatusOK, "1 record", "v2", "after=").
		Without("librdkafka")
	console.Get("/clients/connections?q=LIBRD").Want(http.StatusOK, "librdkafka").Without(consumer.Conn.LocalAddr().String() + "<")
	console.Get("/clients?sort=address").Want(http.StatusOK, consumer.Conn.LocalAddr().String())
	var all clientview.Applications
	console.Get("/api/v1/clients/applications").Want(http.StatusOK).JSON(&all)
	if a := all.Items[0]; all.Total != 1 || a.Connections != 2 || a.Converted != 1 || a.Hosts[0] != "127.0.0.1" {
		t.Errorf("the applications: %+v", all)
	}
	console.Get("/clients").Want(http.StatusOK, "librdkafka 2.3.0", "1 record", "1 of 1")
	console.Get("/clients/connections?application="+all.Items[0].Name).Want(http.StatusOK, "2 of 2")
	for _, query := range []string{"application=", "principal=User:alice"} {
		console.Get("/api/v1/clients?"+query).Want(http.StatusOK, `"total":0`)
	}
	console.Get("/clients?q=nobody").Want(http.StatusOK, "No connection matches")
	console.Get("/api/v1/clients?sort=size").Want(http.StatusBadRequest, "bytes_in")

	hostile := kmsg.NewRequestFormatter(kmsg.FormatterClientID("<script>alert(1)</script>\u202e\xff"))
	if _, err := consumer.Conn.Write(hostile.AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 0)); err != nil {
		t.Fatal(err)
	}
	waittest.For(t, func() bool { return find(console, consumer).LastRequest == "ApiVersions" })
	for _, path := range []string{"/clients", "/clients/connections"} {
		console.Get(path).Want(http.StatusOK, "&lt;script&gt;").Without("<script>alert", "\u202e", "\xff")
	}
}

func TestClientsNeedDescribeOnTheCluster(t *testing.T) {
	console := webtest.StartSecure(t, "admin", "alice")
	if got := find(console.As("admin"), console.Broker.DialAs("alice")); got.Principal != "User:alice" {
		t.Errorf("after the login: %+v", got)
	}
	if got := find(console.As("admin"), console.Broker.Dial()); got.Principal != "" {
		t.Errorf("before the login: %+v", got)
	}
	for _, path := range []string{"/clients", "/clients/connections", "/api/v1/clients", "/api/v1/clients/applications"} {
		console.As("alice").Get(path).Want(http.StatusForbidden, "the cluster").Without("User:admin")
	}
}
