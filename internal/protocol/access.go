package protocol

// JudgeAccess asks what a change would do. A sender who may not make it learns nothing. Only the broker can tell,
// because only it knows the sender's principal and address, the super users and the nodes' login.
const JudgeAccess = Question[AccessChange, AccessVerdict]("access.judge")

// AccessChange is a change of ACLs, users and quotas.
type AccessChange struct {
	AddACLs     []ACL    `json:"add_acls,omitempty"`
	RemoveACLs  []ACL    `json:"remove_acls,omitempty"`
	RemoveUsers []string `json:"remove_users,omitempty"`
	// SetPasswords has all the credentials that existing users have afterwards.
	SetPasswords []NewCredential `json:"set_passwords,omitempty"`
	SetQuota     *QuotaEntity    `json:"set_quota,omitempty"`
}

// NewCredential is a password that is not stored yet. Without a salted password, it is not judged.
type NewCredential struct {
	Credential
	Salt       []byte `json:"salt,omitempty"`
	Iterations int32  `json:"iterations,omitempty"`
}

// AccessVerdict is the answer to JudgeAccess.
type AccessVerdict struct {
	Warnings []string `json:"warnings,omitempty"`
	// LocksNodesOut says why the nodes could no longer work with each other. Such a change must be forced.
	LocksNodesOut string `json:"locks_nodes_out,omitempty"`
	// DeniesByDefault means that a resource stays closed when its last ACL is removed.
	DeniesByDefault bool     `json:"denies_by_default,omitempty"`
	SuperUsers      []string `json:"super_users,omitempty"` // principals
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
