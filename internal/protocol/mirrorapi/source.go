package mirrorapi

// Source says how to connect to the cluster that is copied. It cannot name a file of a broker.
type Source struct {
	Servers  []string `json:"servers"`  // HOST:PORT
	Protocol string   `json:"protocol"` // security.protocol; empty is PLAINTEXT
	ClientID string   `json:"client_id,omitempty"`
	// TLS has those of a Java client's settings that TLSKeys lists, with stores as inline PEM.
	TLS map[string]string `json:"tls,omitempty"`

	Mechanism string `json:"mechanism,omitempty"`
	User      string `json:"user,omitempty"`
	Password  string `json:"password,omitempty"`
	TokenAuth bool   `json:"token_auth,omitempty"` // User and Password are those of a delegation token
	OAuth     *OAuth `json:"oauth,omitempty"`
	AWS       *AWS   `json:"aws,omitempty"`
	// BrokerAWS replaces AWS with the keys that the operator of each broker lends to links.
	BrokerAWS bool `json:"broker_aws,omitempty"`

	Kerberos *Kerberos `json:"kerberos,omitempty"`
}

// TLSKeys returns the keys that Source.TLS and OAuth.TLS may have.
func TLSKeys() []string {
	return []string{
		"ssl.truststore.certificates", "ssl.truststore.type",
		"ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.keystore.type", "ssl.key.password",
		"ssl.endpoint.identification.algorithm", "ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites",
	}
}

// OAuth says where the tokens for OAUTHBEARER come from. Either URL or UnsecuredClaims is set.
type OAuth struct {
	URL          string            `json:"url,omitempty"` // http or https, for the client credentials grant
	ClientID     string            `json:"client_id,omitempty"`
	ClientSecret string            `json:"client_secret,omitempty"`
	Scope        string            `json:"scope,omitempty"`
	TLS          map[string]string `json:"tls,omitempty"`
	// UnsecuredClaims are the claims of a token without a signature, which test clusters accept.
	UnsecuredClaims map[string]any    `json:"unsecured_claims,omitempty"`
	Extensions      map[string]string `json:"extensions,omitempty"`
}

// AWS has the keys for MSK's IAM login. The region is taken from each broker's host name.
type AWS struct {
	AccessKey    string `json:"access_key"`
	SecretKey    string `json:"secret_key"`
	SessionToken string `json:"session_token,omitempty"`
}

// Kerberos is a login with a keytab. A broker adds nothing from its own keytab or krb5.conf.
type Kerberos struct {
	Principal   string         `json:"principal"` // with its realm
	Keytab      []byte         `json:"keytab"`    // the content
	ServiceName string         `json:"service_name"`
	Config      KerberosConfig `json:"config"`
}

// KerberosConfig has the fields of krb5conf.Summary.
type KerberosConfig struct {
	DefaultRealm     string              `json:"default_realm,omitempty"`
	KDCs             map[string][]string `json:"kdcs,omitempty"`
	KDCsInDNS        bool                `json:"kdcs_in_dns,omitempty"`
	Domains          map[string]string   `json:"domains,omitempty"`
	Paths            map[string][]string `json:"paths,omitempty"`
	EncTypes         []int32             `json:"enctypes"`
	ClockSkewSeconds int32               `json:"clock_skew_seconds"`
	KeepHostNames    bool                `json:"keep_host_names,omitempty"`
}
