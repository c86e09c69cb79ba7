package login

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

const (
	sessionLifetime = 12 * time.Hour
	// A login beyond one of these limits ends the oldest session of that user, or of all.
	maxSessionsPerUser = 32
	maxSessions        = 10_000
)

// sessionID is the hash of a cookie, so that the time of a lookup tells nothing about the cookies in use.
type sessionID [sha256.Size]byte

func idOf(cookie string) sessionID { return sha256.Sum256([]byte(cookie)) }

type session struct {
	user    User
	expires time.Time
}

// sessions are the browsers that have logged in. The zero value is ready to use.
type sessions struct {
	mu   sync.Mutex
	byID map[sessionID]session
}

// begin returns the cookie of a new session.
func (s *sessions) begin(user User, now time.Time) (cookie string) {
	cookie = rand.Text() + rand.Text()
	user.session = idOf(cookie)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = make(map[sessionID]session)
	}
	var all, own oldest
	for id, other := range s.byID {
		if !other.expires.After(now) {
			delete(s.byID, id)
			continue
		}
		if all.add(other); other.user.Name == user.Name {
			own.add(other)
		}
	}
	if own.of >= maxSessionsPerUser {
		delete(s.byID, own.user.session)
	} else if all.of >= maxSessions {
		delete(s.byID, all.user.session)
	}
	s.byID[user.session] = session{user, now.Add(sessionLifetime)}
	return cookie
}

// oldest is the first to expire of a number of sessions.
type oldest struct {
	session
	of int
}

func (o *oldest) add(s session) {
	if o.of++; o.of == 1 || s.expires.Before(o.expires) {
		o.session = s
	}
}

func (s *sessions) get(id sessionID, now time.Time) (User, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[id]
	return found.user, found.expires.After(now)
}

func (s *sessions) end(id sessionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byID, id)
}
