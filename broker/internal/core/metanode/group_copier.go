package metanode

import (
	"fmt"
	"net/netip"
	"net/url"
)

// CopierKey holds a [Copier] among the keys of a group. It is no setting: clients can neither see nor change it.
const CopierKey = "gregor.dlq.copier"

// Copier is the user with whose rights records are copied into a group's dead letters: whoever last turned copies on
// or named their topic.
type Copier struct {
	Type, Name string // of the principal
	// Host is the address that the user came from. It is the zero value if that was not an IP address.
	Host netip.Addr
}

// String returns the value of CopierKey. It is escaped because JSON would change a name that is not UTF-8.
func (c Copier) String() string {
	host, _ := c.Host.MarshalText()
	return url.Values{"type": {c.Type}, "name": {c.Name}, "host": {string(host)}}.Encode()
}

// ParseCopier reads the value of CopierKey.
func ParseCopier(text string) (Copier, error) {
	values, err := url.ParseQuery(text)
	c := Copier{Type: values.Get("type"), Name: values.Get("name")}
	if err != nil || c.Type == "" || c.Host.UnmarshalText([]byte(values.Get("host"))) != nil {
		return Copier{}, fmt.Errorf("%.100q is not a principal and a host", text)
	}
	return c, nil
}
