package protocol

// PreviewAccess asks for the warnings about a change, of which a sender who may not make it gets none. Only the broker
// can tell, because only it knows the sender's principal and address, and the super users.
const PreviewAccess = Question[AccessChange, []string]("access.preview")

// AccessChange is a change of ACLs, users and quotas.
type AccessChange struct {
	AddACLs      []ACL        `json:"add_acls,omitempty"`
	RemoveACLs   []ACL        `json:"remove_acls,omitempty"`
	RemoveUsers  []string     `json:"remove_users,omitempty"`
	SetPasswords []string     `json:"set_passwords,omitempty"` // the names of the users
	SetQuota     *QuotaEntity `json:"set_quota,omitempty"`
}

// QuotaEntity is whom quotas are for: a user, a client id, both, or an address. A name may be quota.Default.
type QuotaEntity struct {
	User   string `json:"user,omitempty"`
	Client string `json:"client_id,omitempty"`
	IP     string `json:"ip,omitempty"`
}

// ACL is one rule, with Kafka's names for its codes. It is never a filter: what is left out has one default value.
type ACL struct {
	Permission   string `json:"permission"` // ALLOW by default
	Principal    string `json:"principal"`
	Operation    string `json:"operation"`
	ResourceType string `json:"resource_type"`
	ResourceName string `json:"resource_name"` // may be left out for the cluster
	PatternType  string `json:"pattern_type"`  // LITERAL by default
	Host         string `json:"host"`          // * by default
}
