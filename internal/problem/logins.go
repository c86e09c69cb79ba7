package problem

// Certificates, logins and ZooKeeper. Those after which a restarted broker might not come back are strict.
var (
	CertificateExpiring = Kind{Name: "certificate_expiring", Impact: AtRisk, Page: "operations/security.md"}
	CertificateExpired  = Kind{
		Name: "certificate_expired", Impact: ClientsFail, Page: "operations/security.md", Strict: true,
	}
	RenewalRejected      = Kind{Name: "renewal_rejected", Impact: AtRisk, Page: "operations/security.md", Strict: true}
	StaleLogin           = Kind{Name: "stale_login", Impact: AtRisk, Page: "operations/security.md", Strict: true}
	StaleOAuthKeys       = Kind{Name: "stale_oauth_keys", Impact: AtRisk, Page: "operations/security.md", Strict: true}
	ZooKeeperUnreachable = Kind{
		Name: "zookeeper_unreachable", Impact: ClientsFail, Page: "operations/clusters.md", Strict: true,
	}
)
