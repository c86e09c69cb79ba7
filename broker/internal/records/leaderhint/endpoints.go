package leaderhint

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/server/listeners"
)

// AppendEndpoints appends the array NodeEndpoints, which is the same in every response that has it.
func AppendEndpoints(b []byte, nodes []listeners.Node) []byte {
	b = kbin.AppendCompactArrayLen(b, len(nodes))
	for _, n := range nodes {
		b = kbin.AppendInt32(b, n.ID)
		b = kbin.AppendCompactString(b, n.Host)
		b = kbin.AppendInt32(b, n.Port)
		b = kbin.AppendCompactNullableString(b, n.Rack)
		b = append(b, 0) // no tags
	}
	return b
}
