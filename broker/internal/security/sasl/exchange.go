package sasl

import (
	"fmt"
	"time"

	"gregor/broker/internal/security/sasl/revocable"
)

// Identity is the result of a login.
type Identity struct {
	// Name is the user; for a delegation token, its owner.
	Name string
	// Token reports whether the client has used a delegation token.
	Token bool
	// Expires is when the client's credential ends, or zero if it does not.
	Expires time.Time
	// Login ends if the credential is taken away. It is nil if another service has issued the credential.
	Login *revocable.Login
}

// Exchange is one login. It is used by one goroutine, and not after it has returned an identity or an error.
type Exchange interface {
	// Step takes the client's next token, which it does not keep. The response must be sent even if it is empty. The
	// identity is set when the login has succeeded. The error is an *Error.
	Step(token []byte) (response []byte, id *Identity, err error)
}

// Error is a failed login. None of its fields holds a secret.
type Error struct {
	// Message is for the client. It does not tell whether the user exists.
	Message string
	// User is the name that the client has claimed, if it got that far. User and Reason are for the broker's log.
	User, Reason string
	// Temporary asks for the connection to be closed without a response, because clients take a refusal as final.
	Temporary bool
}

func (e *Error) Error() string { return e.Reason }

// maxLoggedUser is how many characters of a claimed name an Error keeps.
const maxLoggedUser = 200

func newError(message, user, reason string) *Error {
	return &Error{Message: message, User: fmt.Sprintf("%.*s", maxLoggedUser, user), Reason: reason}
}

// The reasons that several mechanisms share.
const (
	reasonUnknownUser   = "unknown user"
	reasonWrongPassword = "wrong password"
	reasonImpersonation = "the authorization id is not the user"
)

const messageImpersonation = "Authentication failed: Client requested an authorization id that is different from username"
