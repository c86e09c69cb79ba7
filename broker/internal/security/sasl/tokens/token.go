package tokens

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/limits/quota"
	"gregor/internal/meta"
)

// The nodes of the metadata tree.
const (
	// Root has one child for each token.
	Root = "/delegation_token/tokens"
	// ChangesPath has the notifications, each of which holds the id of a token that has changed.
	ChangesPath = "/delegation_token/token_changes"
)

// Path returns the node of a token.
func Path(id string) string { return Root + "/" + id }

// Token describes a delegation token. It holds no secret: the password is derived from the id.
type Token struct {
	ID string
	// Principals are written as in ACLs: User:alice.
	Owner, Requester string
	Renewers         []string
	// Times are in milliseconds since 1970. Renewing moves ExpiryMs, up to MaxMs.
	IssuedMs, ExpiryMs, MaxMs int64
}

// Involves reports whether a principal is the owner, the requester or a renewer of the token.
func (t *Token) Involves(principal string) bool {
	return principal == t.Owner || principal == t.Requester || slices.Contains(t.Renewers, principal)
}

func (t *Token) expired(nowMs int64) bool { return nowMs > min(t.ExpiryMs, t.MaxMs) }

type node struct {
	Version   int      `json:"version"`
	Owner     string   `json:"owner"`
	Requester string   `json:"tokenRequester"` // since version 3
	Renewers  []string `json:"renewers"`
	IssuedMs  int64    `json:"issueTimestamp"`
	MaxMs     int64    `json:"maxTimestamp"`
	ExpiryMs  int64    `json:"expiryTimestamp"`
	ID        string   `json:"tokenId"`
}

const nodeVersion = 3

// Encode returns the content of a token's node.
func Encode(t Token) []byte {
	n := node{
		Version: nodeVersion, ID: t.ID, IssuedMs: t.IssuedMs, MaxMs: t.MaxMs, ExpiryMs: t.ExpiryMs,
		Owner: quota.Sanitize(t.Owner), Requester: quota.Sanitize(cmp.Or(t.Requester, t.Owner)), Renewers: []string{},
	}
	for _, renewer := range t.Renewers {
		n.Renewers = append(n.Renewers, quota.Sanitize(renewer))
	}
	data, _ := json.Marshal(n) // strings and numbers cannot fail
	return data
}

// Decode reads the content of a token's node. Its errors wrap meta.ErrBadNode.
func Decode(data []byte) (Token, error) {
	var n node
	if err := json.Unmarshal(data, &n); err != nil {
		return Token{}, fmt.Errorf("%w: %w", meta.ErrBadNode, err)
	}
	if n.Version < 1 || n.Version > nodeVersion || n.ID == "" {
		return Token{}, fmt.Errorf("%w: a token needs an id and a version from 1 to %d", meta.ErrBadNode, nodeVersion)
	}
	principals := append([]string{n.Owner, cmp.Or(n.Requester, n.Owner)}, n.Renewers...)
	for i, encoded := range principals {
		var err error
		if principals[i], err = quota.Desanitize(encoded); err != nil || !strings.Contains(principals[i], ":") {
			return Token{}, fmt.Errorf("%w: %q is not a principal", meta.ErrBadNode, encoded)
		}
	}
	return Token{
		ID: n.ID, IssuedMs: n.IssuedMs, ExpiryMs: n.ExpiryMs, MaxMs: n.MaxMs,
		Owner: principals[0], Requester: principals[1], Renewers: principals[2:],
	}, nil
}
