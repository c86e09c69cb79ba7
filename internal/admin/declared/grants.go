package declared

import (
	"fmt"
)

// Grant is the access that one entry gives to a principal: either a password, or an ACL that allows something.
type Grant struct {
	Principal string
	Password  string
	ACL       string // identifies the rule; brokers store its hash, so the text must not change
}

func (u user) grant() Grant { return Grant{Principal: "User:" + u.name, Password: u.password} }

func (a acl) grant() Grant {
	return Grant{Principal: a.Principal, ACL: fmt.Sprintf("%d %d %d %+q %+q", a.Operation, a.Type, a.Pattern, a.Name, a.Host)}
}

// Grants returns the access that s gives.
func (s *State) Grants() (grants []Grant) {
	for _, u := range s.users {
		if u.password != "" {
			grants = append(grants, u.grant())
		}
	}
	for _, a := range s.acls {
		if a.Allows() {
			grants = append(grants, a.grant())
		}
	}
	return grants
}

// AfterGiving returns s for a cluster that has had the given grants. Any that it lacks now were revoked, and a plan
// withholds them.
func (s *State) AfterGiving(given map[Grant]bool) *State {
	next := *s
	next.given = given
	return &next
}

// IsAccess reports whether c is about a user or an ACL.
func (c Change) IsAccess() bool { return c.Kind == "user" || c.Kind == "acl" }

func (p *Plan) withhold(at place, c Change) {
	c.Place = string(at)
	p.Withheld = append(p.Withheld, c)
}
