package restore

import (
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/problem/advice"
)

// dropRevokedLogins removes the users that the newest moment lacks, and gives the others its passwords.
func (p *plan) dropRevokedLogins(newest backup.Tree) {
	past, _ := readLogins(p.backup.Tree)
	present, unreadable := readLogins(newest)
	kept := map[string]credentials{}
	for user, c := range past {
		switch {
		case unreadable[user]:
			kept[user] = c
		case present[user] != nil:
			kept[user] = present[user]
		}
	}
	p.keepSuperUser(kept, past, present)
	for _, user := range slices.Sorted(maps.Keys(past)) {
		switch {
		case p.addedUsers[user] != nil: // it keeps that password
		case unreadable[user]:
			p.notef("Warning: user %s cannot be read in the newest moment, so it has its former password.", prose.Quote(user))
		case kept[user] == nil:
			p.notef("User %s was deleted later, and stays deleted. To give it a login again: %s",
				prose.Quote(user), advice.Command("security user create", advice.Operand(user)))
		case !maps.Equal(kept[user], past[user]):
			p.notef("The password of %s was set later, and stays. To set another: %s",
				prose.Quote(user), advice.Command("security user create", advice.Operand(user), "--replace"))
		}
		_ = p.setCredentials(user, nil) // readLogins has read its node
	}
	for user, c := range kept {
		_ = p.setCredentials(user, c) // a node that was damaged in the past stays so
	}
}

// keepSuperUser adds super users to kept if it would leave none who can log in. Those of the newest moment are preferred,
// because a deleted one's password may have leaked.
func (p *plan) keepSuperUser(kept, past, present map[string]credentials) {
	var superUsers []string
	for _, principal := range p.Settings.Authorization.SuperUsers {
		if name, isUser := strings.CutPrefix(principal, "User:"); isUser {
			superUsers = append(superUsers, name)
		}
	}
	among := func(users map[string]credentials) []string {
		return slices.DeleteFunc(slices.Clone(superUsers), func(name string) bool { return users[name] == nil })
	}
	if len(among(p.addedUsers)) > 0 || len(among(kept)) == len(among(past)) {
		return
	}
	// The only one who is left may be the nodes' own user, whose password the operator need not have at hand.
	for _, user := range among(present) {
		if kept[user] == nil {
			kept[user] = present[user]
			p.notef("The super user %s was added later, and stays, because another one was deleted.", prose.Quote(user))
		}
	}
	mayLogInOtherwise := len(superUsers) > len(among(past)) && p.admitsWithoutSCRAM()
	if len(among(kept)) > 0 || mayLogInOtherwise {
		return
	}
	user := among(past)[0]
	kept[user] = past[user]
	p.notef("Warning: %s was deleted later, but comes back with its former password, because no other super user could "+
		"log in. Before the first start, replace that password with %s and these settings.",
		prose.Quote(user), advice.Command("security user create", advice.Operand(user), "--replace"))
}

// admitsWithoutSCRAM reports whether a listener has a way in that the metadata does not know of.
func (p *plan) admitsWithoutSCRAM() bool {
	isOther := func(mechanism string) bool { return !strings.HasPrefix(strings.ToUpper(mechanism), "SCRAM-") }
	for _, l := range p.Settings.Listeners {
		mechanisms := p.Settings.Lookup(l.Name, "", "sasl.enabled.mechanisms").List()
		if !p.Settings.Protocol(l.Name).SASL() || slices.ContainsFunc(mechanisms, isOther) {
			return true
		}
	}
	return false
}

// readLogins returns the users of a tree who can log in, with only their credentials, and those that it cannot read.
func readLogins(tree backup.Tree) (users map[string]credentials, unreadable map[string]bool) {
	users, unreadable = map[string]credentials{}, map[string]bool{}
	for path := range tree {
		user, isUser := scram.UserAt(path)
		if !isUser {
			continue
		}
		keys, err := tree.Config(path)
		unreadable[user] = err != nil
		maps.DeleteFunc(keys, func(key, _ string) bool {
			return !slices.ContainsFunc(scram.Mechanisms(), func(m scram.Mechanism) bool { return m.String() == key })
		})
		if canLogIn(keys) {
			users[user] = keys
		}
	}
	return users, unreadable
}
