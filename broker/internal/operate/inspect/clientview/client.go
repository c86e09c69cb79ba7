package clientview

import (
	"cmp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/internal/protocol"
	"gregor/wire"
)

// Client is one open connection. Names are cut to 255 bytes, and bytes that are not UTF-8 are replaced.
type Client struct {
	Broker int32 `json:"broker"`
	// Connection is unique on its broker until that restarts.
	Connection      uint64 `json:"connection,string"`
	ClientID        string `json:"client_id"`
	Software        string `json:"software"`
	SoftwareVersion string `json:"software_version"`
	// Principal is empty while the client is logging in.
	Principal string    `json:"principal"`
	Address   string    `json:"address"`
	Listener  string    `json:"listener"`
	Since     time.Time `json:"since"`
	// LastRequest names the API of the latest request, which arrived at LastRequestAt.
	LastRequest   string    `json:"last_request,omitempty"`
	LastRequestAt time.Time `json:"last_request_at,omitzero"`
	BytesIn       int64     `json:"bytes_in"`
	BytesOut      int64     `json:"bytes_out"`
	// ProduceVersion and FetchVersion are those of the latest such request, or -1 if there was none.
	ProduceVersion int16 `json:"produce_version"`
	FetchVersion   int16 `json:"fetch_version"`
	// Converted counts the records that were converted between message formats for this connection.
	Converted int64 `json:"converted_records"`
}

func newClient(broker int32, c *wire.Connection) Client {
	client := Client{
		Broker: broker, Connection: c.ID, ClientID: activity.Clip(c.ClientID),
		Software: activity.Clip(c.SoftwareName), SoftwareVersion: activity.Clip(c.SoftwareVersion),
		Address: c.Remote.String(), Listener: c.Listener, Since: c.Opened.UTC().Truncate(time.Millisecond),
		BytesIn: c.BytesIn, BytesOut: c.BytesOut, Converted: c.Converted,
		ProduceVersion: c.ProduceVersion, FetchVersion: c.FetchVersion,
	}
	if !c.LoggingIn {
		client.Principal = cmp.Or(activity.Clip(c.User), api.Anonymous().String())
	}
	if !c.LastRequest.IsZero() {
		client.LastRequest, client.LastRequestAt = requestName(c.LastKey), c.LastRequest.UTC()
	}
	return client
}

func requestName(key int16) string {
	if key == protocol.QuestionKey {
		return "Question"
	}
	return kmsg.NameForKey(key)
}

// name identifies a connection, and orders the connections by client id.
func (c *Client) name() string {
	return c.ClientID + "\x00" + strconv.Itoa(int(c.Broker)) + "\x00" + strconv.FormatUint(c.Connection, 10)
}

func (c *Client) software() string { return c.Software + " " + c.SoftwareVersion }

func (c *Client) searched() string {
	return c.ClientID + "\n" + c.software() + "\n" + c.Principal + "\n" + c.Address + "\n" + c.Listener
}
