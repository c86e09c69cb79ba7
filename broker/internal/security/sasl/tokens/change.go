package tokens

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// Any user may create tokens without a right, so what one can make every broker keep is limited.
const (
	maxPerRequester = 10_000
	maxNodeSize     = 4 << 10
)

// updateAttempts limits how often a change starts over because another broker has changed the same token.
const updateAttempts = 10

// Create issues a token. A lifetime that is not positive asks for the longest. Errors wrap Kafka's.
func (s *Store) Create(ctx context.Context, owner, requester string, renewers []string, lifetimeMs int64) (Issued, error) {
	now := s.nowMs()
	t := Token{
		ID: controller.FormatID(controller.NewID()), Owner: owner, Requester: requester, Renewers: renewers,
		IssuedMs: now, MaxMs: after(now, atMost(lifetimeMs, s.config.LifetimeMs)),
	}
	t.ExpiryMs = min(after(now, s.config.RenewalMs), t.MaxMs)
	data := Encode(t)
	if len(data) > maxNodeSize {
		return Issued{}, fmt.Errorf("%w: the owner and the renewers take more than %d bytes", kerr.InvalidRequest, maxNodeSize)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.requested[requester] >= maxPerRequester { // only changed under s.changing
		return Issued{}, fmt.Errorf("%w: %s has requested %d tokens that still exist; expire some",
			kerr.PolicyViolation, requester, maxPerRequester)
	}
	if err := s.write(ctx, t.ID, meta.CreateOp(Path(t.ID), data, meta.Persistent)); err != nil {
		return Issued{}, err
	}
	return Issued{t, s.remember(t.ID, &t).hmac}, nil
}

// Renew lets a token expire after a period. One that is not positive asks for the longest.
func (s *Store) Renew(ctx context.Context, hmac []byte, by string, periodMs int64) (Token, error) {
	return s.updateByHMAC(ctx, hmac, func(t *Token, now int64) (keep bool, err error) {
		switch {
		case t.expired(now):
			return false, kerr.DelegationTokenExpired
		case !t.Involves(by):
			return false, kerr.DelegationTokenOwnerMismatch
		}
		t.ExpiryMs = min(after(now, atMost(periodMs, s.config.RenewalMs)), t.MaxMs)
		return true, nil
	})
}

// Expire lets a token expire after a period. If that is negative, it deletes the token.
func (s *Store) Expire(ctx context.Context, hmac []byte, by string, periodMs int64) (Token, error) {
	return s.updateByHMAC(ctx, hmac, func(t *Token, now int64) (keep bool, err error) {
		switch {
		case !t.Involves(by):
			return false, kerr.DelegationTokenOwnerMismatch
		case periodMs < 0:
			t.ExpiryMs = now
			return false, nil
		case t.expired(now):
			return false, kerr.DelegationTokenExpired
		}
		t.ExpiryMs = min(after(now, periodMs), t.MaxMs)
		return true, nil
	})
}

// sweep deletes the expired and the revoked tokens. Every broker does, so that none depends on the controller having
// the secret key.
func (s *Store) sweep(ctx context.Context) error {
	errRenewed := errors.New("token was renewed")
	for _, candidate := range s.All() {
		e := s.entryOf(candidate.ID)
		revoked := e != nil && e.isRevoked()
		if !revoked && !candidate.expired(s.config.Earliest().UnixMilli()) {
			continue
		}
		_, err := s.update(ctx, candidate.ID, func(t *Token, now int64) (keep bool, err error) {
			if !revoked && !t.expired(now) {
				return false, errRenewed
			}
			return false, nil
		})
		if err != nil && !errors.Is(err, errRenewed) && !errors.Is(err, kerr.DelegationTokenNotFound) {
			return err
		}
	}
	return nil
}

func (s *Store) idOf(hmac []byte) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if e := s.byHMAC[string(hmac)]; e != nil {
		return e.ID
	}
	return ""
}

// updateByHMAC is update for a token that another broker may just have created or renewed.
func (s *Store) updateByHMAC(ctx context.Context, hmac []byte, edit tokenEdit) (Token, error) {
	if err := metatree.Sync(ctx, s.config.Tree); err != nil {
		return Token{}, err
	}
	if s.idOf(hmac) == "" && s.config.SessionEnd != nil {
		if err := s.readNew(ctx); err != nil {
			return Token{}, err
		}
	}
	return s.update(ctx, s.idOf(hmac), edit)
}

// readNew reads the tokens that the follower has not come to yet.
func (s *Store) readNew(ctx context.Context) error {
	ids, err := s.config.Tree.Children(ctx, Root)
	if err != nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	for _, id := range ids {
		if s.byID[id] != nil { // only changed under s.changing
			continue
		}
		if _, _, err := s.read(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// tokenEdit changes a token, and reports whether it is to be kept.
type tokenEdit func(t *Token, now int64) (keep bool, err error)

// update edits the token as it is stored, and then stores or deletes it, unless another broker has come first.
func (s *Store) update(ctx context.Context, id string, edit tokenEdit) (Token, error) {
	if id == "" {
		return Token{}, kerr.DelegationTokenNotFound
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	for range updateAttempts {
		t, version, err := s.read(ctx, id)
		if err != nil {
			return Token{}, err
		}
		if t == nil {
			return Token{}, kerr.DelegationTokenNotFound
		}
		keep, err := edit(t, s.nowMs())
		if err != nil {
			return Token{}, err
		}
		op, next := meta.SetOp(Path(id), Encode(*t), version), t
		if !keep {
			op, next = meta.DeleteOp(Path(id), version), nil
		}
		switch err := s.write(ctx, id, op); {
		case err == nil:
			s.remember(id, next)
			return *t, nil
		case !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNoNode):
			return Token{}, err
		}
	}
	return Token{}, kerr.RequestTimedOut
}

// atMost returns a period that a client has asked for, or the limit if it asks for none or for more.
func atMost(period, limit int64) int64 {
	if period <= 0 {
		return limit
	}
	return min(period, limit)
}

// after adds without overflow.
func after(now, period int64) int64 { return now + min(period, 1<<63-1-now) }
