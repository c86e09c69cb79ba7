package clientconfig

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"gregor/internal/mirrorapi"
)

const (
	iamMechanism = mirrorapi.MSKIAM
	iamPackage   = "software.amazon.msk.auth.iam." // some distributions put a prefix before it

	iamKeysFix = `set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the options awsAccessKeyId="..." and ` +
		`awsSecretAccessKey="..."`
)

func (f file) checkIAMHandler(key string) error {
	if strings.EqualFold(f.get("sasl.mechanism"), iamMechanism) && strings.HasSuffix(f.get(key), ".IAMClientCallbackHandler") {
		return nil
	}
	return f.errorf(key, "for MSK's IAM login, remove the handlers and set sasl.mechanism=%s and %s=%sIAMLoginModule required;",
		iamMechanism, jaasKey, iamPackage)
}

func (f file) iam(m loginModule) (sasl.Mechanism, error) {
	if !strings.HasSuffix(m.class, iamPackage+"IAMLoginModule") {
		return nil, m.errorf("%s needs the login module %sIAMLoginModule", iamMechanism, iamPackage)
	}
	if handler := f.get(handlerKey); handler != "" && !strings.Contains(handler, iamPackage) {
		return nil, f.errorf(handlerKey, "not supported with %s; remove it", iamMechanism)
	}
	// The other options choose a profile or a role. To ignore them would be to log in as someone else.
	known := []string{
		"awsAccessKeyId", "awsSecretAccessKey", "awsSessionToken", "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs",
	}
	for _, option := range slices.Sorted(maps.Keys(m.options)) {
		if !slices.Contains(known, option) {
			return nil, m.errorf("the option %s is not supported, since gregor reads no profile and assumes no role; "+
				"remove it, and %s", option, iamKeysFix)
		}
	}
	keys := f.iamKeys(m)
	if keys.AccessKey == "" || keys.SecretKey == "" {
		return nil, m.errorf("a key is missing, and gregor does not use the role of its machine; %s", iamKeysFix)
	}
	auth := aws.Auth{AccessKey: keys.AccessKey, SecretKey: keys.SecretKey, SessionToken: keys.SessionToken}
	return auth.AsManagedStreamingIAMMechanism(), nil
}

// iamKeys takes all keys from the login module or all from the environment, so that two identities are never mixed.
func (f file) iamKeys(m loginModule) mirrorapi.AWS {
	keys := mirrorapi.AWS{
		AccessKey: m.options["awsAccessKeyId"], SecretKey: m.options["awsSecretAccessKey"],
		SessionToken: m.options["awsSessionToken"],
	}
	if keys != (mirrorapi.AWS{}) {
		return keys
	}
	get := func(name string) string { return strings.TrimSpace(f.getenv(name)) }
	return mirrorapi.AWS{
		AccessKey: get("AWS_ACCESS_KEY_ID"), SecretKey: get("AWS_SECRET_ACCESS_KEY"), SessionToken: get("AWS_SESSION_TOKEN"),
	}
}
