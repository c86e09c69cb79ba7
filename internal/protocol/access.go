package protocol

// PreviewAccess asks what a change of ACLs or users would mean for the sender and for others. It changes nothing. Only
// the broker can tell, because only it knows the sender's principal and address, and the super users.
const PreviewAccess = Question[AccessChange, AccessPreview]("access.preview")

// AccessChange is a change of ACLs and users.
type AccessChange struct {
	AddACLs     []ACL    `json:"add_acls,omitempty"`
	RemoveACLs  []ACL    `json:"remove_acls,omitempty"`
	RemoveUsers []string `json:"remove_users,omitempty"`
}

// AccessPreview is empty for a sender who may not make the change.
type AccessPreview struct {
	Warnings []string `json:"warnings"`
	// LocksOut reports that the sender could not undo the change.
	LocksOut bool `json:"locks_out"`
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
