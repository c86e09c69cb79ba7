package credentialapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/limits/quota"
)

// AlterUserScramCredentials (key 51), version 0 (KIP-554). One invalid change fails all changes of that user, and none
// of the other users. Every broker writes them to the metadata itself, so credentials are never forwarded.

func (h *Handlers) handleAlterSCRAM(
	ctx context.Context, req api.Request, r *kmsg.AlterUserSCRAMCredentialsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	denied := req.Check(api.Alter, api.Cluster())
	users := newScramChanges(r)
	var accepted []string
	for _, name := range users.order {
		if users.failed[name] = cmp.Or(denied, users.failed[name]); users.failed[name] == nil {
			accepted = append(accepted, name)
		}
	}
	h.alterSCRAM(ctx, users, accepted)
	for _, name := range users.order {
		err := users.failed[name]
		if err == nil {
			h.auditSCRAM(req, name, users.changes[name])
		}
		out := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		out.User, out.ErrorCode, out.ErrorMessage = name, kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Results = append(resp.Results, out)
	}
	return resp
}

// alterSCRAM stores the changes of the named users together, and notes their errors in users.failed.
func (h *Handlers) alterSCRAM(ctx context.Context, users *scramChanges, names []string) {
	// A credential that this broker has not seen yet must not be reported as gone.
	catchUp := sync.OnceValue(func() error { return metatree.Sync(ctx, h.Tree) })
	byUser := make(map[string]*configsync.Update, len(names))
	for _, name := range names {
		change := users.changes[name]
		if slices.Contains(slices.Collect(maps.Values(change)), nil) && catchUp() != nil {
			users.failed[name] = catchUp()
			continue
		}
		byUser[name] = &configsync.Update{Path: quota.Entity{User: name}.Path(), Edit: editCredentials(change)}
	}
	h.Users.UpdateAll(ctx, slices.Collect(maps.Values(byUser)))
	for name, u := range byUser {
		users.failed[name] = u.Err
	}
}

func editCredentials(change map[string]*string) configsync.Edit {
	return func(stored configsync.Keys) (configsync.Keys, error) {
		for mechanism, value := range change {
			switch _, exists := stored[mechanism]; {
			case value != nil:
				stored[mechanism] = *value
			case exists:
				delete(stored, mechanism)
			default:
				return nil,
					kafkaerr.New(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
			}
		}
		return stored, nil
	}
}

func (h *Handlers) auditSCRAM(req api.Request, user string, change map[string]*string) {
	attrs := []any{"user", user}
	for _, mechanism := range slices.Sorted(maps.Keys(change)) {
		if change[mechanism] == nil {
			attrs = append(attrs, mechanism, "removed")
		} else {
			attrs = append(attrs, mechanism, "set")
		}
	}
	h.Audit.Changed("SCRAM credentials changed", req.Sender(), attrs...)
}

// scramChanges is a request grouped by user.
type scramChanges struct {
	order   []string
	changes map[string]map[string]*string // by mechanism; nil removes
	failed  map[string]error
}

func newScramChanges(r *kmsg.AlterUserSCRAMCredentialsRequest) *scramChanges {
	s := &scramChanges{changes: make(map[string]map[string]*string), failed: make(map[string]error)}
	for i := range r.Deletions {
		d := &r.Deletions[i]
		m, err := s.check(d.Name, d.Mechanism)
		s.add(d.Name, m.String(), nil, err)
	}
	for i := range r.Upsertions {
		u := &r.Upsertions[i]
		m, err := s.check(u.Name, u.Mechanism)
		switch {
		case err != nil:
			s.add(u.Name, m.String(), nil, err)
			continue
		case u.Iterations < scram.MinIterations:
			err = kafkaerr.New(kerr.UnacceptableCredential, "Too few iterations")
		case u.Iterations > scram.MaxIterations:
			err = kafkaerr.New(kerr.UnacceptableCredential, "Too many iterations")
		}
		text := m.FromSalted(u.SaltedPassword, u.Salt, u.Iterations).Encode()
		s.add(u.Name, m.String(), &text, err)
	}
	return s
}

func (s *scramChanges) check(user string, mechanism int8) (scram.Mechanism, error) {
	m := scram.Mechanism(mechanism)
	switch {
	case user == "":
		return m, kafkaerr.New(kerr.UnacceptableCredential, "Username must not be empty")
	case !m.Valid():
		return m, kafkaerr.New(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return m, nil
}

// add records one change. The first error of a user is kept.
func (s *scramChanges) add(user, mechanism string, value *string, err error) {
	if s.changes[user] == nil {
		s.changes[user] = make(map[string]*string)
		s.order = append(s.order, user)
	}
	if _, twice := s.changes[user][mechanism]; twice && err == nil {
		err = kafkaerr.New(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
	}
	s.changes[user][mechanism] = value
	if s.failed[user] == nil && err != nil {
		s.failed[user] = err
	}
}
