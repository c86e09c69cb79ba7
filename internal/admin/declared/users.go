package declared

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// The numbers of SCRAM's mechanisms in Kafka's requests.
const scramSHA256, scramSHA512 int8 = 1, 2

func (u user) passwords() []admin.Password {
	return []admin.Password{
		{User: u.name, Password: u.password, Mechanism: scramSHA256},
		{User: u.name, Password: u.password, Mechanism: scramSHA512},
	}
}

func (p *Plan) planUsers(ctx context.Context) error {
	if len(p.state.users) == 0 {
		return nil
	}
	existing, err := listUsers(ctx, p.target.Cluster)
	if err != nil {
		return p.state.users[0].wrap(err)
	}
	for _, u := range p.state.users {
		change := Change{Kind: "user", Name: u.name, New: "SCRAM-SHA-256, SCRAM-SHA-512"}
		_, exists := slices.BinarySearch(existing, u.name)
		switch {
		case u.password == "" && exists:
			continue
		case u.password == "" && u.optional:
			p.unchangeable(u.place, Drift{Kind: "user", Name: u.name, Key: "password"})
			p.warnf(u.place, "user %q is not created; give its password with password-env or password-file", u.name)
			continue
		case u.password == "":
			return u.errorf("user %q does not exist; give its password with password-env or password-file", u.name)
		case exists:
			same, err := p.hasPassword(ctx, u)
			if err != nil {
				return u.wrap(err)
			}
			if same {
				continue
			}
			change.Key, change.Old, change.New = "password", "(hidden)", "(hidden)"
		}
		if p.state.given[u.grant()] {
			p.withhold(u.place, change)
			continue
		}
		p.add(u.place, change)
		if exists {
			p.replaced = append(p.replaced, u)
		} else {
			p.steps = append(p.steps, p.setPasswords(u))
		}
	}
	return nil
}

func (p *Plan) planReplacedPasswords(context.Context) error {
	if len(p.replaced) > 0 {
		p.steps = append(p.steps, p.setPasswords(p.replaced...))
	}
	return nil
}

// listUsers returns the sorted names.
func listUsers(ctx context.Context, c admin.Cluster) (names []string, err error) {
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, admin.To(c, admin.AnyBroker))
	if err == nil {
		err = admin.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the users: %w", err)
	}
	for _, r := range resp.Results {
		names = append(names, r.User)
	}
	slices.Sort(names)
	return names, nil
}

// hasPassword is false if the cluster cannot tell.
func (p *Plan) hasPassword(ctx context.Context, u user) (bool, error) {
	stored, err := admin.ComparePasswords(ctx, p.target.Compare, u.passwords())
	return !slices.ContainsFunc(stored, func(c protocol.CredentialMatch) bool { return !c.Matches }), err
}

func (p *Plan) setPasswords(users ...user) step {
	var passwords []admin.Password
	for _, u := range users {
		passwords = append(passwords, u.passwords()...)
	}
	return func(ctx context.Context) error {
		return users[0].wrap(admin.AlterUsers(ctx, admin.To(p.target.Cluster, admin.AnyBroker), p.target.Compare, passwords, nil))
	}
}
