package protocol

// CompareCredentials tells whether setting a password would change it. The sender asks once for the salts, and again
// with the salted passwords. It needs ALTER on the cluster, with which it could replace them.
const CompareCredentials = Question[[]Credential, []CredentialMatch]("credentials.compare")

// Credential has the fields of AlterUserScramCredentials.
type Credential struct {
	User           string `json:"user"`
	Mechanism      int8   `json:"mechanism"`
	SaltedPassword []byte `json:"salted_password,omitempty"`
}

// CredentialMatch has no iterations if the user has no such credential. A new one is derived from its salt all the same.
type CredentialMatch struct {
	Salt       []byte `json:"salt"`
	Iterations int32  `json:"iterations"`
	Matches    bool   `json:"matches"`
}
