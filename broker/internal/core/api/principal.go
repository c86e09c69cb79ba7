package api

// Principal is the identity of a client, such as User:alice.
type Principal struct {
	Type, Name string
	// Token reports whether the client logged in with a delegation token of this principal. It is not part of the
	// identity, so compare principals by Type and Name.
	Token bool
}

// Anonymous returns the principal of a client that has not authenticated.
func Anonymous() Principal { return Principal{Type: "User", Name: "ANONYMOUS"} }

// String returns the principal as Kafka's ACLs spell it.
func (p Principal) String() string { return p.Type + ":" + p.Name }
