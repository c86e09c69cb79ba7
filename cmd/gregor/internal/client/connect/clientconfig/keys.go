package clientconfig

import (
	"cmp"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/term/usage"
)

const securityPackage = "org.apache.kafka.common.security."

func isSecureProtocol(name string) bool {
	return slices.Contains([]string{"SSL", "SASL_PLAINTEXT", "SASL_SSL"}, strings.ToUpper(name))
}

func hasAnyPrefix(key string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func isOfConnection(key string) bool {
	return key == "bootstrap.servers" || key == "client.id" || hasAnyPrefix(key, "security.", "ssl.", "sasl.")
}

// supportedKeys are the security settings that Read applies, besides those that begin with sasl.oauthbearer.
func supportedKeys() []string {
	return []string{
		"security.protocol", "sasl.mechanism", jaasKey, handlerKey,
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type", "ssl.truststore.certificates",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.key.password",
		"ssl.keystore.key", "ssl.keystore.certificate.chain",
		"ssl.endpoint.identification.algorithm", "ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites",
	}
}

// isDefault reports whether a value is what some version of Java's client uses anyway. Templates and generated files
// have such lines whatever the protocol is, and they ask for no protection.
func isDefault(key, value string) bool {
	defaults := map[string][]string{
		"sasl.mechanism":                        {"GSSAPI"},
		"ssl.endpoint.identification.algorithm": {"https"},
		"ssl.protocol":                          {"TLS", "TLSv1.2", "TLSv1.3"},
		"ssl.enabled.protocols":                 {"TLSv1.2", "TLSv1.2,TLSv1.3", "TLSv1.2,TLSv1.1,TLSv1"},
		"ssl.keystore.type":                     {"JKS"},
		"ssl.truststore.type":                   {"JKS"},
		"ssl.keymanager.algorithm":              {"SunX509", "NewSunX509", "PKIX"},
		"ssl.trustmanager.algorithm":            {"SunX509", "PKIX"},
		"ssl.provider":                          {"SunJSSE"},
		"ssl.client.auth":                       {"none"},
		"ssl.engine.factory.class":              {securityPackage + "ssl.DefaultSslEngineFactory"},
		"sasl.login.class": {
			securityPackage + "authenticator.DefaultLogin", bearerPackage + "internals.OAuthBearerRefreshingLogin",
			securityPackage + "kerberos.KerberosLogin",
		},
		"sasl.client.callback.handler.class": {
			securityPackage + "authenticator.SaslClientCallbackHandler",
			securityPackage + "kerberos.KerberosClientCallbackHandler",
			bearerPackage + "internals.OAuthBearerSaslClientCallbackHandler",
		},
	}
	value = strings.ReplaceAll(value, " ", "")
	return slices.ContainsFunc(defaults[key], func(d string) bool { return strings.EqualFold(d, value) }) ||
		isTuning(key)
}

// isTuning reports whether a key only adjusts a login that other keys ask for.
func isTuning(key string) bool {
	return hasAnyPrefix(key, "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.timeout.",
		"sasl.login.read.timeout.", "sasl.kerberos.", bearerPrefix+"jwks.endpoint.re", bearerPrefix+"clock.skew.",
		bearerPrefix+"scope.claim.", bearerPrefix+"sub.claim.", bearerPrefix+"header.")
}

// isOfBroker reports whether a key is a broker's, which guides often copy to clients.
func isOfBroker(key string) bool {
	return slices.Contains([]string{
		"ssl.client.auth", "ssl.principal.mapping.rules", "sasl.enabled.mechanisms", "security.inter.broker.protocol",
		"sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol", "sasl.server.callback.handler.class",
	}, key)
}

// checkHonored refuses a setting that asks for protection which the connection would not have.
func (f file) checkHonored(key, protocol string) error {
	value := f.get(key)
	family, _, _ := strings.Cut(strings.ToUpper(key), ".")
	switch {
	case value == "" || key == "security.protocol":
		return nil
	case f.get("security.protocol") == "" && isSecureProtocol(value):
		return f.errorf(key, "does not secure this connection; set security.protocol=%s", value)
	case family != "SSL" && family != "SASL" && family != "SECURITY":
		if suggestion := usage.Suggest(key, supportedKeys()); suggestion != "" && strings.Contains(key, ".") {
			return f.errorf(key, "not a known setting%s", suggestion)
		}
		return nil
	case isDefault(key, value):
		return nil
	case strings.HasSuffix(key, ".callback.handler.class") && strings.Contains(value, iamPackage):
		return f.checkIAMHandler(key)
	case protocol != "PLAINTEXT" &&
		(isOfBroker(key) || key == "ssl.secure.random.implementation" || strings.HasPrefix(key, bearerPrefix)):
		return nil
	case !slices.Contains(supportedKeys(), key) && !strings.HasPrefix(key, bearerPrefix):
		return f.errorf(key, "not supported, and security settings are never ignored%s",
			cmp.Or(usage.Suggest(key, supportedKeys()),
				"; remove it, or use the Java client's settings for TLS, PLAIN, SCRAM, OAUTHBEARER or GSSAPI"))
	case !strings.Contains(protocol, family):
		return f.errorf(key, "has no effect with security.protocol=%s; choose a protocol with %s or remove it",
			protocol, family)
	}
	return nil
}
