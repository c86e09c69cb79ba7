package protocol

import "time"

// ACLVerdict is the response to ExplainACLTag.
type ACLVerdict struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
	// DeniedByACL means that no further ACL can allow the operation.
	DeniedByACL bool       `json:"denied_by_acl"`
	NearMisses  []NearMiss `json:"near_misses,omitempty"`
}

// NearMiss is an ACL that almost applies.
type NearMiss struct {
	ACL        string `json:"acl"`
	Difference string `json:"difference"`
}

// Denial is an operation that was denied Count times. The response to DenialsTag is a list of these.
type Denial struct {
	Time         time.Time `json:"time"`
	Count        int64     `json:"count"`
	Principal    string    `json:"principal"`
	Host         string    `json:"host"`
	ClientID     string    `json:"client_id"`
	Request      string    `json:"request"`
	Operation    string    `json:"operation"`
	ResourceType string    `json:"resource_type"`
	ResourceName string    `json:"resource_name"`
	Reason       string    `json:"reason"`
}
