package api

// Principal is the identity of a client, such as User:alice.
type Principal struct {
	Type, Name string
}

// Anonymous returns the principal of a client that has not authenticated.
func Anonymous() Principal { return Principal{Type: "User", Name: "ANONYMOUS"} }

// String returns the principal as Kafka's ACLs spell it.
func (p Principal) String() string { return p.Type + ":" + p.Name }
