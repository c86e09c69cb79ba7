package link

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"gregor/broker/internal/security/passwordencoder"
	"gregor/internal/config"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

const (
	secretKey    = "password.encoder.secret"
	oldSecretKey = "password.encoder.old.secret"
)

// ErrUndecryptable matches the error for a login that this broker's secrets do not open.
var ErrUndecryptable = errors.New("cannot decrypt the login")

// UpdateSource returns the command that gives a link its source again. Only the user knows the name of the file.
func UpdateSource(name string) advice.Line {
	return advice.Command("mirror update", name, "--source", "FILE")
}

// HasSecrets reports whether a source has anything with which its reader could log in.
func HasSecrets(s mirrorapi.Source) bool { return s.Mechanism != "" || s.TLS["ssl.keystore.key"] != "" }

// Seal returns the value of Link.Source. As with dynamic settings, a cluster needs password.encoder.secret for secrets,
// while a single broker may keep them in its own file. The addresses are sealed with the secrets, so that a change of
// the node cannot send those elsewhere.
func Seal(settings *config.Server, s mirrorapi.Source) (string, error) {
	text, err := json.Marshal(s)
	switch secret := settings.Lookup("", "", secretKey).Value; {
	case err != nil || !HasSecrets(s):
	case secret != "":
		return passwordencoder.ParametersOf(settings).Encode(secret, string(text))
	case settings.InCluster():
		return "", errors.New("the source's login is a secret, and a cluster stores secrets only encrypted; give every " +
			"broker the same " + secretKey + " and restart them one by one")
	}
	return string(text), err
}

// Encrypted reports whether l.Source is encrypted.
func (l Link) Encrypted() bool { return !strings.HasPrefix(l.Source, "{") }

// Unseal returns the source of a link, and whether it should be sealed again with the current secret.
func (l Link) Unseal(settings *config.Server) (s mirrorapi.Source, outdated bool, err error) {
	text, secret := l.Source, settings.Lookup("", "", secretKey).Value
	if l.Encrypted() {
		text, err = passwordencoder.Decode(secret, l.Source)
		if old := settings.Lookup("", "", oldSecretKey).Value; err != nil && old != "" {
			text, err = passwordencoder.Decode(old, l.Source)
			outdated = true
		}
	}
	if err != nil || json.Unmarshal([]byte(text), &s) != nil {
		return mirrorapi.Source{}, false, fmt.Errorf("%w of link %s; give every broker the same %s, or store "+
			"the login again", ErrUndecryptable, l.Name, secretKey)
	}
	return s, secret != "" && (outdated || !l.Encrypted() && HasSecrets(s)), nil
}
