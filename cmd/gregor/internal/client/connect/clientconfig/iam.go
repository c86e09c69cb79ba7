package clientconfig

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/login/clientauth"
)

const (
	iamMechanism = clientauth.MSKIAM
	iamPackage   = "software.amazon.msk.auth.iam." // some distributions put a prefix before it
	// brokerKeysOption makes a mirror link use the keys of its brokers.
	brokerKeysOption = "awsBrokerCredentials"
)

func (f file) checkIAMHandler(key string) error {
	if strings.EqualFold(f.get("sasl.mechanism"), iamMechanism) && strings.HasSuffix(f.get(key), ".IAMClientCallbackHandler") {
		return nil
	}
	return f.errorf(key, "for MSK's IAM login, remove the handlers and set sasl.mechanism=%s and %s=%sIAMLoginModule required;",
		iamMechanism, jaasKey, iamPackage)
}

func (f file) iam(m loginModule) (none clientauth.Login, err error) {
	if !strings.HasSuffix(m.class, iamPackage+"IAMLoginModule") {
		return none, m.errorf("%s needs the login module %sIAMLoginModule", iamMechanism, iamPackage)
	}
	if handler := f.get(handlerKey); handler != "" && !strings.Contains(handler, iamPackage) {
		return none, f.errorf(handlerKey, "not supported with %s; remove it", iamMechanism)
	}
	// The other options choose a profile or a role. To ignore them would be to log in as someone else.
	known := []string{
		"awsAccessKeyId", "awsSecretAccessKey", "awsSessionToken", "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs",
		brokerKeysOption,
	}
	for _, option := range slices.Sorted(maps.Keys(m.options)) {
		if !slices.Contains(known, option) {
			return none, m.errorf("the option %s is not supported, since gregor reads no profile and assumes no role; "+
				"remove it, and %s", option, clientauth.AWSKeysFix)
		}
	}
	login := clientauth.Login{Mechanism: iamMechanism, AWS: f.iamKeys(m)}
	switch strings.ToLower(m.options[brokerKeysOption]) {
	case "", "false":
	case "true": // the command needs keys only if it connects itself
		login.AWSKeys = login.AWS.Fixed
	default:
		return none, m.errorf("the option %s must be true or false", brokerKeysOption)
	}
	return login, nil
}

// iamKeys takes all keys from the login module or all from the environment, so that two identities are never mixed.
func (f file) iamKeys(m loginModule) clientauth.AWS {
	keys := clientauth.AWS{
		AccessKey: m.options["awsAccessKeyId"], SecretKey: m.options["awsSecretAccessKey"],
		SessionToken: m.options["awsSessionToken"],
	}
	if keys != (clientauth.AWS{}) {
		return keys
	}
	get := func(name string) string { return strings.TrimSpace(f.getenv(name)) }
	return clientauth.AWS{
		AccessKey: get("AWS_ACCESS_KEY_ID"), SecretKey: get("AWS_SECRET_ACCESS_KEY"), SessionToken: get("AWS_SESSION_TOKEN"),
	}
}
