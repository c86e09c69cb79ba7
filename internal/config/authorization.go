package config

import (
	"slices"
	"strings"
)

// Authorization is how a broker enforces ACLs.
type Authorization struct {
	// Enabled reports whether authorizer.class.name names one of Kafka's own authorizers.
	Enabled bool
	// SuperUsers are principals such as User:admin.
	SuperUsers []string
	// AllowIfNoACL is allow.everyone.if.no.acl.found.
	AllowIfNoACL bool
}

// StandardAuthorizer is the value of authorizer.class.name in Apache Kafka 4.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

const (
	authorizerClass = "authorizer.class.name"
	superUsers      = "super.users"
	allowIfNoACL    = "allow.everyone.if.no.acl.found"
	aclZooKeeper    = "authorizer.zookeeper.url"
)

func authorizationKeys() []key {
	return []key{
		{name: authorizerClass, typ: String, def: "",
			access: Access{Order: Ranked, Ranks: []string{"on"}, Protection: "an authorizer",
				EmptyIsAValue: true},
			doc: "Set to " + StandardAuthorizer + " to enforce ACLs. Kafka's AclAuthorizer and SimpleAclAuthorizer " +
				"mean the same. If it is empty, every request is allowed."},
		{name: superUsers, typ: String, null: true, hidden: true,
			access: Access{Order: MoreItems, Separator: ";", Where: WithAuthorizer},
			doc:    "Principals that may do everything, separated by semicolons: User:admin;User:CN=broker,O=Acme."},
		{name: allowIfNoACL, typ: Boolean, def: "false", hidden: true,
			access: Access{Order: Ranked, Ranks: []string{"false", "true"}, Where: WithAuthorizer,
				Protection: "denial by default"},
			doc: "Whether everyone may use a resource that has no ACLs. Its first ACL then shuts out everyone else."},
		{name: aclZooKeeper, typ: String, null: true, hidden: true,
			access: Harmless(),
			doc:    "If set, it must equal zookeeper.connect: ACLs are kept with the rest of the metadata."},
	}
}

func isKafkaAuthorizer(class string) bool {
	return slices.Contains([]string{
		StandardAuthorizer, "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer",
	}, class)
}

// authorization fills Server.Authorization.
func (b *builder) authorization() {
	s := b.server
	a := Authorization{Enabled: isKafkaAuthorizer(s.text(authorizerClass)), AllowIfNoACL: s.boolean(allowIfNoACL)}
	if !a.Enabled {
		for _, name := range []string{superUsers, allowIfNoACL, aclZooKeeper} {
			if b.static.Values[name] != "" {
				b.note(name, "has no effect: without "+authorizerClass+", every request is allowed", false)
			}
		}
		return
	}
	if url := s.text(aclZooKeeper); url != "" && url != s.ZooKeeper.Connect {
		b.fail(aclZooKeeper, "differs from zookeeper.connect, and gregor keeps ACLs with the rest of the metadata; "+
			"copy the ACLs there and remove the key")
	}
	for principal := range strings.SplitSeq(s.text(superUsers), ";") {
		if principal = strings.TrimSpace(principal); principal != "" {
			b.checkSuperUser(principal)
			a.SuperUsers = append(a.SuperUsers, principal)
		}
	}
	s.Authorization = a
}

func (b *builder) checkSuperUser(principal string) {
	switch kind, name, ok := strings.Cut(principal, ":"); {
	case !ok:
		b.fail(superUsers, principal+" has no type; write User:"+principal)
	case kind != "User":
		b.warn(superUsers, "has "+principal+", which matches nobody; write User:"+name)
	case name == "*":
		b.warn(superUsers, "has User:*, which is no wildcard here; name each super user")
	case strings.Contains(strings.ReplaceAll(name, " ", ""), ",User:"):
		b.warn(superUsers, "has "+principal+", which is one principal; separate principals with semicolons")
	}
}
