package access

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/configsync"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/quota"
)

// AlterUserScramCredentials (key 51), version 0 (KIP-554). Only the controller accepts it. One invalid change fails all
// changes of that user, and none of the other users.

func (c *credentialStore) handleAlter(
	ctx context.Context, req api.Request, r *kmsg.AlterUserSCRAMCredentialsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	users := newScramChanges(r)
	for _, name := range users.order {
		err := users.failed[name]
		if !c.control.Seated() {
			err = controller.ErrNotController // takes precedence, as in Kafka
		}
		if err == nil {
			err = c.alter(ctx, req, name, users.changes[name])
		}
		out := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		out.User, out.ErrorCode, out.ErrorMessage = name, kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Results = append(resp.Results, out)
	}
	return resp
}

func (c *credentialStore) alter(ctx context.Context, req api.Request, user string, change map[string]*string) error {
	path := quota.Entity{User: user}.Path()
	edit := func(stored configsync.Keys) (configsync.Keys, error) {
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
	var made configsync.Change
	if err := c.users.Update(ctx, path, false, made.Record(edit)); err != nil {
		return err
	}
	made.Log(c.logger, "SCRAM credentials changed", slog.String("user", user), req.Sender())
	return nil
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
		s.add(d.Name, m.name, nil, err)
	}
	for i := range r.Upsertions {
		u := &r.Upsertions[i]
		m, err := s.check(u.Name, u.Mechanism)
		switch {
		case err != nil:
			s.add(u.Name, m.name, nil, err)
			continue
		case u.Iterations < minIterations:
			err = kafkaerr.New(kerr.UnacceptableCredential, "Too few iterations")
		case u.Iterations > maxIterations:
			err = kafkaerr.New(kerr.UnacceptableCredential, "Too many iterations")
		}
		text := m.encode(u)
		s.add(u.Name, m.name, &text, err)
	}
	return s
}

func (s *scramChanges) check(user string, mechanism int8) (scramMechanism, error) {
	m, ok := scramMechanismOf(mechanism)
	switch {
	case user == "":
		return m, kafkaerr.New(kerr.UnacceptableCredential, "Username must not be empty")
	case !ok:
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
