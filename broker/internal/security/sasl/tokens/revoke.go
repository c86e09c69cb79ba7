package tokens

import (
	"context"
	"errors"

	"gregor/broker/internal/security/sasl/revocable"
	"gregor/internal/meta"
)

// belongsTo includes the requester, who was given the token's password.
func (t *Token) belongsTo(user string) bool {
	return t.Owner == "User:"+user || t.Requester == "User:"+user
}

func (e *entry) isRevoked() bool { return errors.Is(e.login.Err(), revocable.ErrRemoved) }

// Revoke ends the tokens of a user who has been deleted, and has them deleted in the background. Every broker does
// that, so a token that one of them has just issued goes too. It does not wait.
func (s *Store) Revoke(user string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, e := range s.byID {
		if !e.belongsTo(user) {
			continue
		}
		e.login.Remove()
		select {
		case s.revoked <- struct{}{}:
		default:
		}
	}
}

// DeleteOf deletes the tokens of a user from a tree, without a Store. shared says that brokers may be running on it.
func DeleteOf(ctx context.Context, tree meta.Tree, shared bool, user string) error {
	ids, err := tree.Children(ctx, Root)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	for _, id := range ids {
		data, _, err := tree.Get(ctx, Path(id))
		if t, unreadable := Decode(data); err == nil && unreadable == nil && t.belongsTo(user) {
			err = write(ctx, tree, shared, id, meta.DeleteOp(Path(id), meta.AnyVersion))
		}
		if err != nil && !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	return nil
}
