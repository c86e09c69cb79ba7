package sasl

import (
	"slices"
	"strings"

	"gregor/internal/config"
)

// The keys that name Java classes.
const (
	serverHandlerKey = "sasl.server.callback.handler.class"
	loginHandlerKey  = "sasl.login.callback.handler.class"
	validatorKey     = "sasl.oauthbearer.jwt.validator.class"
	retrieverKey     = "sasl.oauthbearer.jwt.retriever.class"
)

// The classes of Kafka that choose a behaviour.
const (
	signedValidator    = "OAuthBearerValidatorCallbackHandler"
	unsecuredValidator = "OAuthBearerUnsecuredValidatorCallbackHandler"
	endpointLogin      = "OAuthBearerLoginCallbackHandler"
)

const kafkaPackage = "org.apache.kafka.common.security."

// kafkaClass returns the simple name of one of Kafka's own classes, which have moved between its packages. For any
// other class it returns "".
func kafkaClass(s config.Setting) string {
	if !strings.HasPrefix(s.Value, kafkaPackage) {
		return ""
	}
	return s.Value[strings.LastIndexByte(s.Value, '.')+1:]
}

// checkClasses refuses the plugins of a mechanism. To go on without one would check passwords in another way than the
// user has asked for.
func checkClasses(s *site) error {
	for _, allowed := range []struct {
		key     string
		classes []string
	}{
		{serverHandlerKey, []string{
			signedValidator, unsecuredValidator, "PlainServerCallbackHandler", "ScramServerCallbackHandler",
			"SaslServerCallbackHandler",
		}},
		{loginHandlerKey, []string{endpointLogin, "OAuthBearerUnsecuredLoginCallbackHandler"}},
		{"sasl.client.callback.handler.class", []string{
			"SaslClientCallbackHandler", "OAuthBearerSaslClientCallbackHandler", "KerberosClientCallbackHandler",
		}},
		{"sasl.login.class", []string{"DefaultLogin", "OAuthBearerRefreshingLogin", "KerberosLogin"}},
		{validatorKey, []string{"DefaultJwtValidator", "BrokerJwtValidator"}},
		{retrieverKey, []string{"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"}},
	} {
		switch class := s.setting(allowed.key); {
		case class.Value == "" || slices.Contains(allowed.classes, kafkaClass(class)):
		case strings.HasPrefix(class.Value, "io.strimzi.kafka.oauth."):
			return class.Errorf("Java plugins cannot be loaded; remove the key, and replace Strimzi's options: " +
				"oauth.jwks.endpoint.uri with sasl.oauthbearer.jwks.endpoint.url, " +
				"oauth.valid.issuer.uri with sasl.oauthbearer.expected.issuer, " +
				"oauth.username.claim with sasl.oauthbearer.sub.claim.name, " +
				"and the audience with sasl.oauthbearer.expected.audience")
		default:
			return class.Errorf("Java plugins cannot be loaded, and listener %s would let clients in by other rules "+
				"without this one; remove the key to use Kafka's own %s", s.address.Name, s.mechanism)
		}
	}
	return nil
}
