package protocol

import (
	"cmp"
	"strconv"
	"time"
)

// ClientTraffic asks any broker for the busiest applications of the cluster.
const ClientTraffic Question[TrafficQuery, TrafficReport] = "clients.traffic"

// How far back a TrafficQuery looks by default, and at most.
const (
	RecentTraffic = 5 * time.Minute
	OldestTraffic = time.Hour
)

// TrafficQuery selects applications. The zero value selects the busiest of the last minutes.
type TrafficQuery struct {
	LastMillis int64 `json:"last_ms,omitempty"`
	// Topic selects the applications that have used this topic, and only their traffic with it.
	Topic string `json:"topic,omitempty"`
	// Search is text that a name of the application must contain, in any case.
	Search string `json:"q,omitempty"`
	Limit  int    `json:"limit,omitempty"`
}

// TrafficReport lists the applications that have written, read or been throttled, whether or not they are still there.
type TrafficReport struct {
	// CoveredMillis is how far back the figures go. Brokers count in steps, so it can exceed what was asked for.
	CoveredMillis int64 `json:"covered_ms"`
	// Applications has the busiest first. Throttled ones are the last to be left out for the limit.
	Applications []ApplicationTraffic `json:"applications"`
	// Omitted counts the applications beyond the limit. Others has their traffic, and that of the applications that
	// the brokers have not kept apart.
	Omitted int     `json:"omitted"`
	Others  Traffic `json:"others"`
	// Notes are sentences about what the list lacks.
	Notes  []string      `json:"notes"`
	Silent []Unreachable `json:"silent_brokers"`
}

// Traffic counts records, and their bytes as they were sent. In is what clients have written.
type Traffic struct {
	BytesIn    int64 `json:"bytes_in"`
	RecordsIn  int64 `json:"records_in"`
	BytesOut   int64 `json:"bytes_out"`
	RecordsOut int64 `json:"records_out"`
}

// Add adds other to t.
func (t *Traffic) Add(other Traffic) {
	t.BytesIn += other.BytesIn
	t.RecordsIn += other.RecordsIn
	t.BytesOut += other.BytesOut
	t.RecordsOut += other.RecordsOut
}

// Bytes returns the bytes of both directions, by which applications and topics are ranked.
func (t Traffic) Bytes() int64 { return t.BytesIn + t.BytesOut }

// ApplicationTraffic sums up the clients of one principal whose ids differ only in numbers and UUIDs.
type ApplicationTraffic struct {
	Name      string `json:"application"`
	Principal string `json:"principal"`
	// ClientIDs, Software and Hosts are sorted, and have only the first few.
	ClientIDs  []string  `json:"client_ids"`
	Software   []string  `json:"software"`
	Hosts      []string  `json:"hosts"`
	LastActive time.Time `json:"last_active"`
	Traffic
	// Topics are those that the user may describe.
	Topics []TopicTraffic `json:"topics"`
	// ThrottledMillis is the time in which any quota made it wait, on the broker where that was longest.
	ThrottledMillis int64      `json:"throttled_ms"`
	Throttles       []Throttle `json:"throttles"`
}

// Label returns the client id of the application, or its name if it has several.
func (a ApplicationTraffic) Label() string {
	if len(a.ClientIDs) == 1 {
		return a.ClientIDs[0]
	}
	return a.Name
}

// TopicTraffic is what one application has done with one topic.
type TopicTraffic struct {
	Topic string `json:"topic"`
	Traffic
	LastWrite time.Time `json:"last_write,omitzero"`
}

// Throttle is the time for which one quota has made an application wait.
type Throttle struct {
	Quota     ClientQuota `json:"quota"`
	Millis    int64       `json:"throttled_ms"`
	Last      time.Time   `json:"last"`
	ClientIDs []string    `json:"client_ids"` // the first few of those that have waited
}

// ClientQuota is one quota. It has only its Key for a user who may not see it.
type ClientQuota struct {
	Key   string  `json:"key"`
	Value float64 `json:"value,omitempty"`
	// User and ClientID say whom it is set for, and may be "<default>". Both are empty for a default in the broker's
	// settings.
	User     string `json:"user,omitempty"`
	ClientID string `json:"client_id,omitempty"`
}

// String returns words such as `consumer_byte_rate=20000 of client id "billing"`.
func (q ClientQuota) String() string {
	if q.Value == 0 {
		return q.Key
	}
	owner := func(noun, name string) string {
		switch name {
		case "":
			return ""
		case "<default>":
			return "the default " + noun
		}
		return noun + " " + strconv.Quote(name)
	}
	user, client := owner("user", q.User), owner("client id", q.ClientID)
	if user != "" && client != "" {
		user += " with "
	}
	return q.Key + "=" + strconv.FormatFloat(q.Value, 'f', -1, 64) + " of " + cmp.Or(user+client, "the broker's settings")
}
