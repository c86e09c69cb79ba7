package topics

import (
	"encoding/json"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/internal/protocol"
)

// origin is the client that has caused an automatic creation. It is zero if the broker needs the topic itself.
type origin struct {
	Principal string `json:"principal,omitempty"`
	Client    string `json:"client,omitempty"`
	Address   string `json:"address,omitempty"`
}

// withOrigin adds the sender in by, if it has one, to a request for the controller.
func withOrigin(r *kmsg.CreateTopicsRequest, by slog.Attr) *kmsg.CreateTopicsRequest {
	fields := map[string]string{}
	if by.Value.Kind() == slog.KindGroup {
		for _, attr := range by.Value.Group() {
			fields[attr.Key] = attr.Value.String()
		}
	}
	tag, _ := json.Marshal(fields) // a map of strings always has an encoding
	r.UnknownTags.Set(protocol.OriginTag, tag)
	return r
}

// originOf returns the log attributes that say who has asked for the topics in r. The real sender is always among
// them, because without ACLs any client may claim to be a broker.
func originOf(req api.Request, r *kmsg.CreateTopicsRequest) []any {
	var o *origin
	r.UnknownTags.Each(func(key uint32, value []byte) {
		if key == protocol.OriginTag && json.Unmarshal(value, &o) != nil {
			o = nil
		}
	})
	if o == nil || !req.May(api.ClusterAction, api.Cluster()) {
		return []any{req.Sender()}
	}
	by := slog.String("source", "coordinator")
	if *o != (origin{}) {
		by = slog.Group("by", "principal", o.Principal, "client", o.Client, "address", o.Address)
	}
	return []any{"automatic", true, by, slog.Attr{Key: "via", Value: req.Sender().Value}}
}
