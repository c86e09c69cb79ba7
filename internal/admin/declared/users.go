package declared

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/protocol"
	"gregor/internal/protocol/scramsalt"
)

// The numbers of SCRAM's mechanisms in Kafka's requests, and Kafka's default of iterations.
const (
	scramSHA256, scramSHA512 int8 = 1, 2
	scramIterations               = 4096
)

var mechanisms = []int8{scramSHA256, scramSHA512}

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
		if exists {
			p.NewPasswords = append(p.NewPasswords, u.name)
		}
		p.add(u.place, change)
		p.steps = append(p.steps, func(ctx context.Context) error { return u.wrap(p.setPassword(ctx, u)) })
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
	var asked []protocol.Credential
	for _, mechanism := range mechanisms {
		asked = append(asked, protocol.Credential{User: u.name, Mechanism: mechanism})
	}
	stored, err := p.target.Compare(ctx, asked)
	if err != nil || len(stored) != len(asked) {
		return false, err
	}
	for i, c := range stored {
		if c.Iterations == 0 {
			return false, nil
		}
		asked[i].SaltedPassword, err = scramsalt.Apply(asked[i].Mechanism, u.password, c.Salt, int(c.Iterations))
		if err != nil {
			return false, err
		}
	}
	stored, err = p.target.Compare(ctx, asked)
	differs := slices.ContainsFunc(stored, func(c protocol.CredentialMatch) bool { return !c.Matches })
	return len(stored) == len(asked) && !differs, err
}

// setPassword sends a request for each mechanism, because Kafka rejects one that names a user twice.
func (p *Plan) setPassword(ctx context.Context, u user) error {
	for _, mechanism := range mechanisms {
		salt := scramsalt.New()
		salted, err := scramsalt.Apply(mechanism, u.password, salt, scramIterations)
		if err != nil {
			return err
		}
		req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: u.name, Mechanism: mechanism, Iterations: scramIterations, Salt: salt, SaltedPassword: salted},
		}}
		resp, err := req.RequestWith(ctx, admin.To(p.target.Cluster, admin.AnyBroker))
		if err != nil {
			return err
		}
		for _, r := range resp.Results {
			if err := admin.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
				return fmt.Errorf("user %q: %w", u.name, err)
			}
		}
	}
	return nil
}
