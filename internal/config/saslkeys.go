package config

const jaasFileKey = "gregor.jaas.config.file"

// saslKeys are the keys of the SASL mechanisms. Package sasl checks them for the listeners that use them.
func saslKeys() []key {
	const own = " Only Kafka's own classes are accepted."
	return []key{
		{name: "sasl.enabled.mechanisms", typ: List, def: "GSSAPI", dynamic: true,
			access: By(MoreItems).On(SASLListeners),
			doc:    "Mechanisms of a SASL listener: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI (Kerberos)."},
		{name: "sasl.mechanism.inter.broker.protocol", typ: String, def: "GSSAPI", dynamic: true,
			access: Harmless(),
			doc:    "Mechanism with which this broker logs in at the others, if the inter-broker listener uses SASL."},
		{name: "sasl.jaas.config", typ: Password, null: true, dynamic: true,
			access: Access{Order: Chooses, Fallbacks: []string{jaasFileKey}}.OnMechanism("PLAIN"),
			doc: "Login module with the users of PLAIN and the broker's own login. Counts only with the prefix " +
				"listener.name.NAME.MECHANISM."},
		{name: jaasFileKey, typ: String, null: true, hidden: true,
			access: By(Chooses),
			doc: "JAAS file for the mechanisms without sasl.jaas.config; a reload reads it again. Defaults to " +
				"java.security.auth.login.config in KAFKA_OPTS."},
		{name: "sasl.kerberos.service.name", typ: String, null: true, dynamic: true,
			access: Harmless(),
			doc:    "First component of the brokers' Kerberos principals, usually kafka. Defaults to the login module's serviceName."},
		{name: "sasl.kerberos.principal.to.local.rules", typ: List, def: "DEFAULT", dynamic: true,
			access: By(Restricts).OnMechanism("GSSAPI"),
			doc:    "Rules that turn a Kerberos principal into a user name. DEFAULT takes the first component in the default realm."},
		{name: "gregor.kerberos.config.file", typ: String, null: true, hidden: true,
			access: By(Chooses),
			doc: "The krb5.conf; a reload reads it again. Defaults to java.security.krb5.conf in KAFKA_OPTS, KRB5_CONFIG " +
				"or /etc/krb5.conf."},
		{name: "gregor.initial.scram.users", typ: Password, null: true, hidden: true,
			access: Harmless(),
			doc: `SCRAM users that a new broker or cluster begins with, as NAME="PASSWORD" with spaces between them. ` +
				"Has no effect after the first start."},
		{name: "sasl.server.callback.handler.class", typ: Class, null: true,
			access: Harmless(),
			doc:    "OAuthBearerValidatorCallbackHandler requires signed tokens." + own},
		{name: "sasl.login.callback.handler.class", typ: Class, null: true,
			access: Harmless(),
			doc:    "OAuthBearerLoginCallbackHandler gets the broker's token from the token endpoint." + own},
		{name: "sasl.client.callback.handler.class", typ: Class, null: true,
			access: Harmless(),
			doc:    "Java plugin for logins." + own},
		{name: "sasl.login.class", typ: Class, null: true,
			access: Harmless(),
			doc:    "Java plugin for logins." + own},
	}
}

func oauthKeys() []key {
	const (
		prefix  = "sasl.oauthbearer."
		classes = "org.apache.kafka.common.security.oauthbearer."

		oauthBearer = "OAUTHBEARER"
		unsecured   = "gregor." + prefix + "allow.unsecured"
		anyAudience = prefix + "allow.unverified.audience"
		anyIssuer   = prefix + "allow.unverified.issuer"
	)
	return []key{
		{name: prefix + "jwks.endpoint.url", typ: String, null: true,
			access: Access{Order: Restricts, Protection: "signed tokens", Waiver: unsecured}.OnMechanism(oauthBearer),
			doc:    "The identity provider's public keys, at an https, http or file URL. With it, tokens must be signed."},
		{name: prefix + "jwks.endpoint.refresh.ms", typ: Long, def: "3600000",
			access: By(Larger).OnMechanism(oauthBearer),
			doc:    "Age at which a login fetches the provider's keys again."},
		{name: prefix + "jwks.endpoint.retry.backoff.ms", typ: Long, def: "100", access: Unrelated(),
			doc: "Pause after a failed fetch of the keys; it doubles with each failure."},
		{name: prefix + "jwks.endpoint.retry.backoff.max.ms", typ: Long, def: "10000", access: Unrelated(),
			doc: "Longest pause after a failed fetch, and the pause between fetches for unknown key ids."},
		{name: prefix + "expected.audience", typ: List,
			access: Access{Order: Restricts, Waiver: anyAudience}.OnMechanism(oauthBearer),
			doc:    "Audiences, one of which a signed token must name."},
		{name: prefix + "expected.issuer", typ: String, null: true,
			access: Access{Order: Restricts, Waiver: anyIssuer}.OnMechanism(oauthBearer),
			doc:    "Issuer that a signed token must name."},
		{name: anyAudience, typ: Boolean, def: "false",
			access: TrueOpens().OnMechanism(oauthBearer),
			doc:    "Start without an expected audience, and accept any."},
		{name: anyIssuer, typ: Boolean, def: "false",
			access: TrueOpens().OnMechanism(oauthBearer),
			doc:    "Start without an expected issuer, and accept any."},
		{name: prefix + "clock.skew.seconds", typ: Int, def: "30",
			access: By(Larger).OnMechanism(oauthBearer),
			doc:    "Tolerance for the times in a signed token."},
		{name: prefix + "sub.claim.name", typ: String, def: "sub",
			access: By(Restricts).OnMechanism(oauthBearer),
			doc:    "Claim of a signed token that names the user."},
		{name: prefix + "jwt.validator.class", typ: Class, def: classes + "DefaultJwtValidator",
			access: Harmless(),
			doc:    "If set, tokens must be signed. Only DefaultJwtValidator and BrokerJwtValidator are accepted."},
		{name: unsecured, typ: Boolean, def: "false", hidden: true,
			access: TrueOpens().OnMechanism(oauthBearer),
			doc:    "Accept tokens without a signature beyond loopback, so that anyone can be any user. For tests."},
		{name: prefix + "token.endpoint.url", typ: String, null: true,
			access: Harmless(),
			doc:    "Where this broker gets its own token for other brokers: an https or http URL, or a file with a token."},
		{name: prefix + "client.credentials.client.id", typ: String, null: true,
			access: Harmless(),
			doc:    "Client id for the token endpoint. Defaults to the login module's clientId."},
		{name: prefix + "client.credentials.client.secret", typ: Password, null: true,
			access: Harmless(),
			doc:    "Client secret for the token endpoint. Defaults to the login module's clientSecret."},
		{name: prefix + "scope", typ: String, null: true,
			access: Harmless(),
			doc:    "Scope to ask the token endpoint for. Defaults to the login module's scope."},
		{name: prefix + "jwt.retriever.class", typ: Class, def: classes + "DefaultJwtRetriever",
			access: Harmless(),
			doc:    "Only Kafka's retrievers for client credentials and for files are accepted."},
	}
}

func tokenKeys() []key {
	return []key{
		{name: "delegation.token.secret.key", typ: Password, null: true,
			access: By(Chooses),
			doc:    "Turns delegation tokens on. It must be the same on all brokers; a change invalidates all tokens."},
		{name: "delegation.token.master.key", typ: Password, null: true,
			access: By(Chooses),
			doc:    "Older name of delegation.token.secret.key."},
		{name: "delegation.token.expiry.time.ms", typ: Long, def: "86400000", rule: atLeast(1),
			access: By(Larger).On(WithTokens),
			doc:    "How long a delegation token is valid unless it is renewed."},
		{name: "delegation.token.max.lifetime.ms", typ: Long, def: "604800000", rule: atLeast(1),
			access: By(Larger).On(WithTokens),
			doc:    "Age beyond which a delegation token cannot be renewed."},
		{name: "delegation.token.expiry.check.interval.ms", typ: Long, def: "3600000", rule: atLeast(1),
			access: Harmless(),
			doc:    "How often expired delegation tokens are deleted."},
	}
}

func passwordEncoderKeys() []key {
	return []key{
		{name: "password.encoder.secret", typ: Password, null: true,
			access: Harmless(),
			doc:    "Encrypts the passwords and JAAS lines that are set at run time. In a cluster they need it."},
		{name: "password.encoder.old.secret", typ: Password, null: true,
			access: Harmless(),
			doc:    "The previous password.encoder.secret. The next start encrypts the stored values with the new one."},
		{name: "password.encoder.cipher.algorithm", typ: String, def: "AES/CBC/PKCS5Padding",
			access: Harmless(),
			doc:    "Cipher for secrets that are set at run time: AES/CBC/PKCS5Padding or AES/GCM/NoPadding."},
		{name: "password.encoder.keyfactory.algorithm", typ: String, null: true,
			access: Harmless(),
			doc:    "Derives the cipher's key: PBKDF2WithHmacSHA512 if not set, or the same with SHA1, SHA256 or SHA384."},
		{name: "password.encoder.key.length", typ: Int, def: "128", rule: atLeast(8),
			access: Harmless(),
			doc:    "Bits of the cipher's key: 128, 192 or 256."},
		{name: "password.encoder.iterations", typ: Int, def: "4096", rule: atLeast(1024),
			access: Harmless(),
			doc:    "Iterations that derive the cipher's key."},
	}
}
