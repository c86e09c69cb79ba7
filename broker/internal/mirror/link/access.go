package link

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/security/acl"
)

// The nodes in this file are created when a link first needs them.

// RestrictionsPath has the Restrictions of a link.
func RestrictionsPath(link string) string { return Path(link) + "/restrictions" }

// UsersPath has the Users of a link.
func UsersPath(link string) string { return Path(link) + "/users" }

// QuotasPath has the digests of the quotas that a link has set.
func QuotasPath(link string) string { return Path(link) + "/quotas" }

// Restrictions is the rights that a link has lately taken away. Times are in Unix milliseconds.
type Restrictions struct {
	ACLs       []Restriction `json:"acls,omitempty"`
	OverflowAt int64         `json:"overflow_at,omitempty"` // when one was left out for lack of room
}

// Restriction is a DENY that a link has added, or an ALLOW that it has removed. The numbers are those of the protocol.
type Restriction struct {
	At         int64  `json:"at"`
	Type       int8   `json:"type"`
	Kind       int8   `json:"kind"`
	Name       string `json:"name"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  int8   `json:"operation"`
	Permission int8   `json:"permission"`
}

// NewRestriction returns the stored form of a rule.
func NewRestriction(r acl.Rule, at time.Time) Restriction {
	return Restriction{
		At: at.UnixMilli(), Type: int8(r.Type), Kind: int8(r.Kind), Name: r.Name,
		Principal: r.Principal, Host: r.Host, Operation: int8(r.Operation), Permission: int8(r.Permission),
	}
}

// Rule returns the rule that was added or removed.
func (r Restriction) Rule() acl.Rule {
	return acl.Rule{
		Pattern: acl.Pattern{Type: kmsg.ACLResourceType(r.Type), Kind: kmsg.ACLResourcePatternType(r.Kind), Name: r.Name},
		Entry: acl.Entry{
			Principal: r.Principal, Host: r.Host,
			Operation: kmsg.ACLOperation(r.Operation), Permission: kmsg.ACLPermissionType(r.Permission),
		},
	}
}

// Users is what a link knows of the users that it has copied.
type Users struct {
	Owned      []string               `json:"owned,omitempty"` // digests, sorted
	Deleted    map[string]DeletedUser `json:"deleted,omitempty"`
	OverflowAt int64                  `json:"overflow_at,omitempty"` // as in Restrictions
}

// DeletedUser is a user that a link has lately deleted, and that a promotion can bring back.
type DeletedUser struct {
	At          int64  `json:"at"`
	Credentials string `json:"credentials"`
}
