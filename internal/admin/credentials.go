package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
	"gregor/internal/protocol/scramsalt"
)

// Kafka's bounds on the iterations of a SCRAM credential. The minimum is also its default.
const minIterations, maxIterations = 4096, 16384

// CompareCredentials asks protocol.CompareCredentials. It returns nothing if the cluster does not know the question.
type CompareCredentials func(context.Context, []protocol.Credential) ([]protocol.CredentialMatch, error)

// Password is the password of a user for one mechanism of SCRAM.
type Password struct {
	User, Password string
	Mechanism      int8
	Iterations     int32 // 0 for the default
}

// Credential names the password of a user for one mechanism.
type Credential = kmsg.AlterUserSCRAMCredentialsRequestDeletion

// ComparePasswords returns what the cluster has in place of each password. That is zero if it cannot tell.
func ComparePasswords(
	ctx context.Context, compare CompareCredentials, passwords []Password,
) ([]protocol.CredentialMatch, error) {
	asked := make([]protocol.Credential, len(passwords))
	for i, p := range passwords {
		asked[i] = protocol.Credential{User: p.User, Mechanism: p.Mechanism}
	}
	stored, err := compare(ctx, asked)
	if err == nil && len(stored) == len(asked) {
		for i, c := range stored {
			if c.Iterations == 0 {
				continue
			}
			asked[i].SaltedPassword, err = scramsalt.Apply(asked[i].Mechanism, passwords[i].Password, c.Salt, int(c.Iterations))
			if err != nil {
				return nil, err
			}
		}
		stored, err = compare(ctx, asked)
	}
	if err != nil || len(stored) != len(asked) {
		return make([]protocol.CredentialMatch, len(asked)), err
	}
	return stored, nil
}

// AlterUsers sets passwords and deletes credentials. A password that replaces another ends the sessions of that one,
// unless compare is nil.
//
// All changes are in one request, because they may end the sender's own session. Apache Kafka rejects a request that
// names a user twice, so it gets the changes of such a user one by one.
func AlterUsers(ctx context.Context, to kmsg.Requestor, compare CompareCredentials, set []Password, remove []Credential) error {
	stored := make([]protocol.CredentialMatch, len(set))
	if compare != nil && len(set) > 0 {
		var err error
		if stored, err = ComparePasswords(ctx, compare, set); err != nil {
			return err
		}
	}
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: remove}
	for i, p := range set {
		upsertion, err := p.upsertion(scramsalt.For(stored[i].Salt, stored[i].Matches))
		if err != nil {
			return fmt.Errorf("user %s: %w", p.User, err)
		}
		req.Upsertions = append(req.Upsertions, upsertion)
	}
	namedTwice, err := sendUserChanges(ctx, to, req)
	for _, single := range oneByOne(req, namedTwice) {
		if err == nil {
			_, err = sendUserChanges(ctx, to, single)
		}
	}
	return err
}

// NewCredentials returns passwords in the form in which a broker judges them. One that cannot be set is not judged.
func NewCredentials(passwords []Password) (all []protocol.NewCredential) {
	for _, p := range passwords {
		u, _ := p.upsertion(scramsalt.New())
		all = append(all, protocol.NewCredential{
			Credential: protocol.Credential{User: u.Name, Mechanism: u.Mechanism, SaltedPassword: u.SaltedPassword},
			Salt:       u.Salt, Iterations: u.Iterations,
		})
	}
	return all
}

func (p Password) upsertion(salt []byte) (u kmsg.AlterUserSCRAMCredentialsRequestUpsertion, err error) {
	u.Name, u.Mechanism, u.Iterations, u.Salt = p.User, p.Mechanism, cmp.Or(p.Iterations, minIterations), salt
	switch {
	case u.Iterations < minIterations || u.Iterations > maxIterations:
		return u, fmt.Errorf("%d iterations are not allowed; use %d to %d", u.Iterations, minIterations, maxIterations)
	case p.Password == "":
		return u, errors.New("the password is empty; give one")
	}
	u.SaltedPassword, err = scramsalt.Apply(p.Mechanism, p.Password, salt, int(u.Iterations))
	return u, err
}

// sendUserChanges returns the users who were rejected only for having several changes.
func sendUserChanges(
	ctx context.Context, to kmsg.Requestor, req *kmsg.AlterUserSCRAMCredentialsRequest,
) (namedTwice []string, err error) {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		if r.ErrorCode == kerr.DuplicateResource.Code && len(req.Upsertions)+len(req.Deletions) > 1 {
			namedTwice = append(namedTwice, r.User)
		} else if err := ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, fmt.Errorf("user %s: %w", r.User, err)
		}
	}
	return namedTwice, nil
}

// oneByOne returns a request for each change of some users. Deletions are last, so that a user keeps a way to log in.
func oneByOne(req *kmsg.AlterUserSCRAMCredentialsRequest, users []string) (singles []*kmsg.AlterUserSCRAMCredentialsRequest) {
	for i, u := range req.Upsertions {
		if slices.Contains(users, u.Name) {
			singles = append(singles, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: req.Upsertions[i : i+1]})
		}
	}
	for i, d := range req.Deletions {
		if slices.Contains(users, d.Name) {
			singles = append(singles, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: req.Deletions[i : i+1]})
		}
	}
	return singles
}
