package listing

import (
	"encoding/base64"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
)

// position is the place of a row in a sorted list.
type position struct {
	Value
	name string
}

// cursor encodes p as text that is safe in a URL. It includes the sort, since p means nothing in another order.
func (p position) cursor(sort string) string {
	b := kbin.AppendCompactString(nil, sort)
	b = kbin.AppendInt64(b, int64(math.Float64bits(p.Number)))
	b = kbin.AppendCompactString(b, p.Text)
	return base64.RawURLEncoding.EncodeToString(append(b, p.name...))
}

func parseCursor(cursor, sort string) (p position, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	r := kbin.Reader{Src: b}
	if err != nil || r.CompactString() != sort {
		return p, false
	}
	p.Number = math.Float64frombits(uint64(r.Int64()))
	p.Text = r.CompactString()
	p.name = string(r.Src)
	return p, r.Ok()
}
