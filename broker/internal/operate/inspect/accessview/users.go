package accessview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/holdings"
	"gregor/internal/protocol"
)

// The longest name and password of a user, in bytes. Even percent-encoded, they fit into the console's login form.
const maxUserName, maxPassword = 255, 1024

// ErrUserExists is wrapped by the error of adding a user twice.
var ErrUserExists = errors.New("exists already")

// User is a user who can log in with SCRAM.
type User struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`

	credentials []credential
}

type credential = kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo

// Users returns a page of the users.
func Users(ctx context.Context, c relay.Caller, q listing.Query) (listing.Page[User], error) {
	all, err := describeUsers(ctx, c)
	if err != nil {
		return listing.Page[User]{}, err
	}
	return listing.Table[User]{Name: func(u *User) string { return u.Name }}.Page(all, q)
}

func describeUsers(ctx context.Context, c relay.Caller) ([]User, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	resp, err := relay.SendLocal[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c, req)
	if err != nil {
		return nil, err
	}
	users := make([]User, len(resp.Results))
	for i, result := range resp.Results {
		users[i] = User{Name: result.User, credentials: result.CredentialInfos}
		for _, info := range result.CredentialInfos {
			users[i].Mechanisms = append(users[i].Mechanisms, scram.Mechanism(info.Mechanism).String())
		}
	}
	return users, relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
}

// userToChange returns a user if the caller may change users. The error is RESOURCE_NOT_FOUND if there is none.
func userToChange(ctx context.Context, c relay.Caller, name string) (User, error) {
	if err := c.Request().Check(api.Alter, api.Cluster()); err != nil {
		return User{}, err
	}
	all, err := describeUsers(ctx, c)
	if err != nil {
		return User{}, err
	}
	if i := slices.IndexFunc(all, func(u User) bool { return u.Name == name }); i >= 0 {
		return all[i], nil
	}
	return User{}, kafkaerr.New(kerr.ResourceNotFound, "user %s does not exist", prose.Quote(name))
}

// AddUser prepares a user with a password for all mechanisms. The password is checked when the change is applied.
func AddUser(ctx context.Context, c relay.Caller, name, password string) (Change, error) {
	switch _, err := userToChange(ctx, c, name); {
	case err == nil:
		return Change{}, fmt.Errorf("user %s %w; change its password instead", prose.Quote(name), ErrUserExists)
	case !errors.Is(err, kerr.ResourceNotFound):
		return Change{}, err
	}
	if err := checkUserName(name); err != nil {
		return Change{}, err
	}
	u := User{Name: name}
	for _, m := range scram.Mechanisms() {
		u.credentials = append(u.credentials, credential{Mechanism: int8(m), Iterations: scram.MinIterations})
	}
	held, err := holdingsOf(ctx, c, name)
	if err != nil {
		return Change{}, err
	}
	apply := func(ctx context.Context) error { return setPassword(ctx, c, u, password) }
	rights := held.Rights()
	change := newChange("Added user "+prose.Quote(name)+". "+strings.Join(rights, " "), apply, "Adds user "+prose.Quote(name)+".")
	change.Effects = append(change.Effects, rights...)
	change.NeedsPreview = held.Special()
	return change, nil
}

func holdingsOf(ctx context.Context, c relay.Caller, name string) (holdings.Holdings, error) {
	verdict, err := verdictOn(ctx, c, protocol.AccessChange{})
	if err != nil {
		return holdings.Holdings{}, err
	}
	return holdings.Of(ctx, local{c}, verdict, name)
}

func checkUserName(name string) error {
	if name == "" || len(name) > maxUserName {
		return kafkaerr.New(kerr.InvalidRequest, "the name %.100q must have from 1 to %d bytes", name, maxUserName)
	}
	if err := admin.CheckUserName(name); err != nil {
		return err
	}
	return admin.CheckUserManageable(name)
}

// CheckPassword returns an error for a password that cannot be set. The error does not repeat it.
func CheckPassword(password string) error {
	if password == "" || len(password) > maxPassword || !utf8.ValidString(password) {
		return kafkaerr.New(kerr.UnacceptableCredential, "the password must be from 1 to %d bytes of UTF-8", maxPassword)
	}
	return nil
}

// ChangePassword prepares a new password for all mechanisms that a user has. The password is checked when the change is
// applied, so a preview needs none.
func ChangePassword(ctx context.Context, c relay.Caller, name, password string) (Change, error) {
	u, err := userToChange(ctx, c, name)
	if err != nil {
		return Change{}, err
	}
	apply := func(ctx context.Context) error { return setPassword(ctx, c, u, password) }
	change := newChange("Changed the password of "+prose.Quote(name)+".", apply,
		fmt.Sprintf("Replaces the password of %s for %s.", prose.Quote(name), strings.Join(u.Mechanisms, " and ")),
		"Its console sessions and Kafka connections end, unless the password stays the same.")
	if isSender(c.Request(), name) {
		change.Warnings = append(change.Warnings, "This is your own user. You will have to log in again.")
	}
	return change.judged(ctx, c, protocol.AccessChange{SetPasswords: admin.NewCredentials(u.passwords(password))})
}

// RemoveUser prepares the removal of all credentials of a user, and with rights, of its ACLs and quotas.
func RemoveUser(ctx context.Context, c relay.Caller, name string, rights bool) (Change, error) {
	u, err := userToChange(ctx, c, name)
	if err != nil {
		return Change{}, err
	}
	held, err := holdingsOf(ctx, c, name)
	if err != nil {
		return Change{}, err
	}
	var credentials []admin.Credential
	for _, info := range u.credentials {
		credentials = append(credentials, admin.Credential{Name: name, Mechanism: info.Mechanism})
	}
	apply := func(ctx context.Context) error {
		if err := admin.AlterUsers(ctx, local{c}, nil, nil, credentials); err != nil || !rights {
			return err
		}
		if err := held.Remove(ctx, local{c}); err != nil {
			return fmt.Errorf("the user is removed, but not all of its ACLs and quotas: %w", err)
		}
		return nil
	}
	change := newChange("Removed user "+prose.Quote(name)+".", apply,
		fmt.Sprintf("Removes the password of %s for %s.", prose.Quote(name), strings.Join(u.Mechanisms, " and ")),
		"Its console sessions, Kafka connections and delegation tokens end.")
	change.Effects = append(change.Effects, held.Effects(rights)...)
	change.LocksOut = isSender(c.Request(), name)
	in := protocol.AccessChange{RemoveUsers: []string{name}}
	if rights {
		in.AddACLs, in.RemoveACLs = acls.Named(held.ACLs.Placeholders), acls.Named(held.ACLs.Rules)
	} else if held.Any() {
		change.Effects = append(change.Effects, "A new user with this name gets the ACLs and quotas that are kept.")
	}
	return change.judged(ctx, c, in)
}

func isSender(req api.Request, name string) bool {
	return req.Authenticated && req.Principal.Name == name
}

// setPassword replaces all credentials in one request, so that the old password cannot survive in one of them.
func setPassword(ctx context.Context, c relay.Caller, u User, password string) error {
	if err := CheckPassword(password); err != nil {
		return err
	}
	compare := func(ctx context.Context, asked []protocol.Credential) ([]protocol.CredentialMatch, error) {
		return relay.Ask(ctx, c, c.Cluster().Self, protocol.CompareCredentials, asked)
	}
	return admin.AlterUsers(ctx, local{c}, compare, u.passwords(password), nil)
}

// passwords returns the password for each mechanism that the user has.
func (u User) passwords(password string) (passwords []admin.Password) {
	for _, info := range u.credentials {
		passwords = append(passwords, admin.Password{
			User: u.Name, Password: password, Mechanism: info.Mechanism,
			Iterations: min(max(info.Iterations, scram.MinIterations), scram.MaxIterations),
		})
	}
	return passwords
}

// local sends the requests for users, ACLs and quotas, which are never relayed to another broker.
type local struct{ caller relay.Caller }

func (l local) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return relay.SendLocal[kmsg.Response](ctx, l.caller, req)
}
